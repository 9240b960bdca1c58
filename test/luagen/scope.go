package luagen

import "slices"

// kind is what an expression usually yields, and what it is guaranteed not to yield. Every kind
// includes nil and false.
type kind int

const (
	number    kind = iota // usually a number; may be a boolean or a short string
	text                  // usually a string; may be any value of kind number
	anything              // any value; it is never called, assigned into or used as a key
	list                  // a table with keys of kind text and values of kind number, without a metatable
	bag                   // a table with keys of kind text and any values, without a metatable
	object                // a table with the numbers x, y and z, the method m and the object next
	metatable             // the metatable of an object
	callable              // a function whose arguments and results are of kind number
	thread                // a coroutine that runs a callable
)

// variableNames are few, so that variables often shadow and alias each other. A name has one kind.
var variableNames = [...][]string{
	number:    {"a", "b", "c", "i", "j", "n"},
	text:      {"s", "id", "k"},
	anything:  {"v", "w", "e"},
	list:      {"t", "u"},
	bag:       {"bag", "box"},
	object:    {"o", "p"},
	metatable: {"meta"},
	callable:  {"f", "g"},
	thread:    {"co"},
}

type variable struct {
	name string
	kind kind
}

// signature describes a function. Its variable arguments are of kind number.
type signature struct {
	params   []kind
	variadic bool
	result   kind // of all results
	method   bool // self is an implicit parameter
	yields   bool // it is the body of a coroutine
}

// namedFunction is a local function that is never assigned to.
type namedFunction struct {
	name string
	signature
}

// scope is what code can refer to. A block restores it by assigning an earlier copy.
type scope struct {
	variables []variable
	functions []namedFunction
	own       int  // the index of the current function's first variable
	result    kind // of the current function
	varargs   bool // "..." is available
	yields    bool
	inLoop    bool
}

func preludeScope() scope {
	s := scope{variables: []variable{{"b", number}}}
	for k, names := range variableNames {
		s.variables = append(s.variables, variable{names[0], kind(k)})
	}
	return s
}

func (g *generator) declare(vs ...variable) {
	g.scope.variables = append(slices.Clip(g.scope.variables), vs...)
}

func (g *generator) newVariable(k kind) variable { return variable{pick(g, variableNames[k]...), k} }

// variable returns a visible variable of a kind, and prefers recent declarations.
func (g *generator) variable(k kind) string {
	var name string
	for _, v := range slices.Backward(g.scope.variables) {
		if v.kind == k {
			if name = v.name; g.chance(55) {
				break
			}
		}
	}
	return name
}

func (g *generator) anyKind() kind {
	return pick(g, number, number, number, number, number, text, text, anything, anything, list, list, bag, object, callable)
}
