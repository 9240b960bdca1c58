package luagen

import (
	"fmt"
	"slices"
	"strings"
)

// function returns a parameter list, the statements of body and "end".
func (g *generator) function(sig signature, body func() string) string {
	outer := g.scope
	defer func() { g.scope = outer }()
	g.scope = scope{
		variables: outer.variables, functions: outer.functions, own: len(outer.variables),
		result: sig.result, yields: sig.yields || outer.yields && g.chance(50),
	}
	if sig.method {
		g.declare(variable{"self", object})
	}
	var params []string
	for _, k := range sig.params {
		v := g.newVariable(k)
		g.declare(v)
		params = append(params, v.name)
	}
	// A variadic function has a local arg, which hides an outer one. It is nil if the function uses "...".
	if sig.variadic {
		params = append(params, "...")
		g.scope.variables = slices.DeleteFunc(slices.Clone(g.scope.variables), func(v variable) bool { return v.name == "arg" })
		g.scope.own = min(g.scope.own, len(g.scope.variables))
		if g.scope.varargs = g.chance(75); !g.scope.varargs || g.chance(5) {
			g.declare(variable{"arg", list})
		}
	}
	return "(" + strings.Join(params, ", ") + ")\n" + body() + "end"
}

// generated is function with a random body that consumes fuel.
func (g *generator) generated(sig signature) string {
	return g.function(sig, func() string {
		code := g.expand("if spent() then return " + pick(g, leaves[sig.result]...).template + " end\n")
		if g.blocks > 0 {
			depth := g.depth
			g.blocks, g.depth = g.blocks-1, min(depth+1, 2)
			code += g.repeat(0, 3, "", g.statement)
			g.blocks, g.depth = g.blocks+1, depth
		}
		if sig.yields {
			code += g.repeat(1, 2, "", g.yield)
		}
		if g.chance(97) {
			code += g.returnStatement()
		}
		return code
	})
}

func (g *generator) callableSignature() signature {
	return signature{params: make([]kind, g.rand.IntN(4)), variadic: g.chance(30)}
}

// localFunction declares a function, which may be recursive, and calls it.
func (g *generator) localFunction() string {
	g.names++
	f := namedFunction{fmt.Sprint("fn", g.names), signature{result: g.anyKind(), variadic: g.chance(30)}}
	for range g.rand.IntN(4) {
		f.params = append(f.params, g.anyKind())
	}
	g.scope.functions = append(slices.Clip(g.scope.functions), f)
	return "local function " + f.name + g.generated(f.signature) + "\nemit(" + g.call(f) + ")\n"
}

// namedCall calls a visible local function whose results are of a kind, if there is one.
func (g *generator) namedCall(k kind) (string, bool) {
	for _, f := range slices.Backward(g.scope.functions) {
		if (f.result == k || k == anything) && g.chance(70) {
			return g.call(f), true
		}
	}
	return "", false
}

func (g *generator) call(f namedFunction) string {
	var args []string
	for _, k := range f.params {
		args = append(args, g.expression(k, logical))
	}
	if f.variadic || g.chance(10) {
		args = append(args, g.values(number, 1, 2))
	}
	return f.name + "(" + strings.Join(args, ", ") + ")"
}

// metatable returns a constructor with some generated events and some of the prelude's.
func (g *generator) metatable() string {
	var fields []string
	for _, event := range []string{"add", "sub", "mul", "div", "mod", "pow", "unm", "concat", "eq", "lt", "le", "len", "call"} {
		switch n := g.rand.IntN(100); {
		case n < 10:
			sig := signature{params: []kind{anything, anything}}
			fields = append(fields, "__"+event+" = function"+g.generated(sig))
		case n < 12:
			fields = append(fields, "__"+event+" = "+g.expand(pick(g, "$digit", "false", "{}", "'s'")))
		case n < 75:
			fields = append(fields, "__"+event+" = meta.__"+event)
		}
	}
	fields = append(fields, g.expand(pick(g,
		"__index = meta.__index", "__index = meta.__index", "__index = $objvar", "__index = $listvar", "__index = $digit",
		"__index = function(_, key) emit('index', key) return $num, 1 end",
		"__index = function(_, key) error(key, $level) end",
	)))
	if g.chance(50) {
		fields = append(fields, g.expand(pick(g,
			"__newindex = $objvar", "__newindex = rawset", "__newindex = emit", "__newindex = true", "__metatable = 'locked'",
			"__newindex = function(self, key, value) emit('newindex', key) rawset(self, key, value) end",
		)))
	}
	return "{" + strings.Join(fields, ", ") + "}"
}
