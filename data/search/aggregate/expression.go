package aggregate

import (
	"math"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/libm"
)

// An expression computes a value, which is never missing, from the columns of a record.
type expression func(r *run, columns []Value) (Value, error)

// Precedences, lowest first. As in Redis, ! binds less tightly than a comparison.
const (
	precedenceOr = iota
	precedenceAnd
	precedenceComparison
	precedenceSum
	precedenceProduct
	precedencePower
)

// operators has each token before those that are a prefix of it.
var operators = []struct {
	token      string
	precedence int
	combine    func(left, right expression) expression
}{
	{"||", precedenceOr, logical(true)},
	{"&&", precedenceAnd, logical(false)},
	{"==", precedenceComparison, equality(true)},
	{"!=", precedenceComparison, equality(false)},
	{"<=", precedenceComparison, ordering(func(order int) bool { return order <= 0 })},
	{">=", precedenceComparison, ordering(func(order int) bool { return order >= 0 })},
	{"<", precedenceComparison, ordering(func(order int) bool { return order < 0 })},
	{">", precedenceComparison, ordering(func(order int) bool { return order > 0 })},
	{"+", precedenceSum, arithmetic(func(a, b float64) float64 { return a + b })},
	{"-", precedenceSum, arithmetic(func(a, b float64) float64 { return a - b })},
	{"*", precedenceProduct, arithmetic(func(a, b float64) float64 { return a * b })},
	{"/", precedenceProduct, arithmetic(func(a, b float64) float64 { return a / b })},
	{"%", precedenceProduct, arithmetic(math.Mod)},
	{"^", precedencePower, arithmetic(libm.Pow)},
}

// logical returns an operator that skips its right operand if the truth of the left one is decisive.
func logical(decisive bool) func(left, right expression) expression {
	return func(left, right expression) expression {
		left, right = falseIfMissing(left), falseIfMissing(right)
		return func(r *run, columns []Value) (Value, error) {
			v, err := left(r, columns)
			if err == nil && v.truth() != decisive {
				v, err = right(r, columns)
			}
			return boolean(v.truth()), err
		}
	}
}

// strict returns an operator that evaluates both operands.
func strict(ifMissing func(expression) expression, apply func(a, b Value) (Value, error)) func(left, right expression) expression {
	return func(left, right expression) expression {
		return ifMissing(func(r *run, columns []Value) (Value, error) {
			a, err := left(r, columns)
			if err != nil {
				return Value{}, err
			}
			b, err := right(r, columns)
			if err != nil {
				return Value{}, err
			}
			return apply(a, b)
		})
	}
}

func equality(equal bool) func(left, right expression) expression {
	return strict(falseIfMissing, func(a, b Value) (Value, error) {
		order, _ := compare(a, b)
		return boolean(order == 0 == equal), nil
	})
}

func ordering(holds func(order int) bool) func(left, right expression) expression {
	return strict(falseIfMissing, func(a, b Value) (Value, error) {
		order, convertible := compare(a, b)
		if !convertible {
			return Value{}, errorf("Error converting string '%.64s' to number", a.text+b.text)
		}
		return boolean(holds(order) && !math.IsNaN(a.number) && !math.IsNaN(b.number)), nil
	})
}

func arithmetic(apply func(a, b float64) float64) func(left, right expression) expression {
	return strict(failIfMissing, func(a, b Value) (Value, error) {
		x, okX := a.Float()
		y, okY := b.Float()
		if !okX || !okY {
			return Value{}, Error("Could not convert value to a number")
		}
		return Number(apply(x, y)), nil
	})
}

func constant(v Value) expression {
	return func(*run, []Value) (Value, error) { return v, nil }
}

// A missingError is the evaluation of a property that the row lacks.
type missingError string

func (e missingError) Error() string {
	return "Could not find the value for a parameter name, consider using EXISTS if applicable for " + string(e)
}

// cost returns the work of an operation on v, for run.spend.
func (v Value) cost() int { return 1 + len(v.text)/32 + len(v.elements) }

func property(name string, column int) expression {
	return func(r *run, columns []Value) (Value, error) {
		v := columns[column]
		if v.kind == KindMissing {
			return Value{}, missingError(name)
		}
		return v, r.spend(v.cost())
	}
}

// A parser compiles an expression by precedence climbing. The first error consumes the rest of the input.
type parser struct {
	source, rest string
	resolve      func(name string) (int, error)
	depth, nodes int
	err          error
}

func parseExpression(source string, resolve func(string) (int, error)) (expression, error) {
	p := &parser{source: source, rest: source, resolve: resolve}
	e := p.binary(precedenceOr)
	if p.skipSpace(); p.rest != "" {
		p.syntaxError()
	}
	if p.err != nil {
		return nil, p.err
	}
	nodes := p.nodes
	return func(r *run, columns []Value) (Value, error) {
		if err := r.spend(nodes); err != nil {
			return Value{}, err
		}
		return e(r, columns)
	}, nil
}

func (p *parser) fail(err error) expression {
	if p.err == nil {
		p.err = err
	}
	p.rest = ""
	return nil
}

func (p *parser) syntaxError() expression {
	return p.fail(errorf("Syntax error at offset %d near '%.20s'", len(p.source)-len(p.rest), p.rest))
}

func (p *parser) skipSpace() { p.rest = strings.TrimLeft(p.rest, " \t\r\n\v\f") }

func (p *parser) accept(token string) (found bool) {
	p.skipSpace()
	p.rest, found = strings.CutPrefix(p.rest, token)
	return found
}

func (p *parser) expect(token string) {
	if !p.accept(token) {
		p.syntaxError()
	}
}

// binary parses operands that are joined by operators of at least some precedence.
func (p *parser) binary(lowest int) expression {
	if p.depth++; p.depth > MaxExpressionDepth {
		return p.fail(errorf("The expression exceeds the limit of %d levels of nesting", MaxExpressionDepth))
	}
	left := p.operand()
	for found := true; found; {
		found = false
		for _, op := range operators {
			if found = op.precedence >= lowest && p.accept(op.token); found {
				left = op.combine(left, p.binary(min(op.precedence+1, precedencePower))) // ^ is right-associative
				break
			}
		}
	}
	p.depth--
	return left
}

func (p *parser) operand() expression {
	p.nodes++
	switch {
	case p.accept("("):
		e := p.binary(precedenceOr)
		p.expect(")")
		return e
	case p.accept("!"):
		e := failIfMissing(p.binary(precedenceComparison))
		return func(r *run, columns []Value) (Value, error) {
			v, err := e(r, columns)
			return boolean(!v.truth()), err
		}
	case p.accept("@"):
		name := p.unescapeWhile(isNameByte)
		if name == "" {
			return p.syntaxError()
		}
		column, err := p.resolve(name)
		if err != nil {
			return p.fail(err)
		}
		return property(name, column)
	case p.accept(`"`):
		return p.stringLiteral('"')
	case p.accept("'"):
		return p.stringLiteral('\'')
	case p.rest != "" && isLetter(p.rest[0]):
		return p.symbol()
	}
	return p.number()
}

func isDigit(c byte) bool    { return '0' <= c && c <= '9' }
func isLetter(c byte) bool   { return 'a' <= c|0x20 && c|0x20 <= 'z' }
func isNameByte(c byte) bool { return isLetter(c) || isDigit(c) || c == '_' || c >= 0x80 }

// unescapeWhile consumes the bytes that belong to a token. A backslash escapes punctuation and white space.
func (p *parser) unescapeWhile(belongs func(byte) bool) string {
	var text []byte
	for ; p.rest != ""; p.rest = p.rest[1:] {
		if p.rest[0] == '\\' && len(p.rest) > 1 && (!isNameByte(p.rest[1]) || p.rest[1] == '_') {
			p.rest = p.rest[1:]
		} else if !belongs(p.rest[0]) {
			break
		}
		text = append(text, p.rest[0])
	}
	return string(text)
}

func (p *parser) stringLiteral(quote byte) expression {
	text := p.unescapeWhile(func(c byte) bool { return c != quote })
	p.expect(string(rune(quote)))
	return constant(String(text))
}

// number parses a literal. A sign is part of it: the language has no unary minus.
func (p *parser) number() expression {
	n := 0
	skip := func(set string) bool {
		found := n < len(p.rest) && strings.IndexByte(set, p.rest[n]) >= 0
		if found {
			n++
		}
		return found
	}
	digits := func() {
		for skip("0123456789.") {
		}
	}
	if skip("+-"); strings.HasPrefix(p.rest[n:], "inf") {
		n += len("inf")
	} else if digits(); skip("eE") {
		skip("+-")
		digits()
	}
	f, err := strconv.ParseFloat(p.rest[:n], 64)
	if err != nil && !math.IsInf(f, 0) {
		return p.syntaxError()
	}
	p.rest = p.rest[n:]
	return constant(Number(f))
}

func (p *parser) symbol() expression {
	name := p.unescapeWhile(isNameByte)
	switch {
	case p.accept("("):
	case name == "inf":
		return constant(Number(math.Inf(1)))
	case name == "NULL":
		return constant(Null())
	default:
		return p.fail(errorf("Unknown symbol '%.64s'", name))
	}
	var args []expression
	if !p.accept(")") {
		for more := true; more; more = p.accept(",") {
			args = append(args, p.binary(precedenceOr))
		}
		p.expect(")")
	}
	e, err := call(name, args)
	if err != nil {
		return p.fail(err)
	}
	return e
}
