package luagen

const breakWhenSpent = "if spent() then break end\n"

// compound returns a statement that contains blocks.
func (g *generator) compound() string {
	outer := g.scope
	g.blocks--
	defer func() { g.scope, g.blocks = outer, g.blocks+1 }()
	switch g.rand.IntN(10) {
	case 0:
		return "do\n" + g.block() + "end\n"
	case 1:
		return g.expand(pick(g, "while $cond do\n", "while true do\n", "while $numvar < 10 do\n")) + g.loopBody(breakWhenSpent) + "end\n"
	case 2:
		// The condition sees the locals of the body.
		g.scope.inLoop = true
		return "repeat\n" + g.local() + g.repeat(1, 3, "", g.statement) + g.expand("until spent() or $cond\n")
	case 3, 4:
		return g.numericFor()
	case 5, 6:
		return g.genericFor()
	}
	code := g.expand("if $cond then\n") + g.block()
	for g.chance(25) {
		code += g.expand("elseif $cond then\n") + g.block()
	}
	if g.chance(50) {
		code += "else\n" + g.block()
	}
	return code + "end\n"
}

// block returns statements in a scope of their own, and may end with a jump or an error.
func (g *generator) block() string {
	outer := g.scope
	defer func() { g.scope = outer }()
	code := g.repeat(1, 3, "", g.statement)
	switch n := g.rand.IntN(100); {
	case n < 15 && g.scope.inLoop:
		return code + "break\n"
	case n >= 95:
		return code + g.returnStatement()
	case n >= 93:
		return code + g.expand("error($any, $level)\n")
	case n >= 65:
		return code + g.emitLocals()
	}
	return code
}

func (g *generator) loopBody(first string, vs ...variable) string {
	g.declare(vs...)
	g.scope.inLoop = true
	return first + g.block()
}

func (g *generator) numericFor() string {
	v := g.newVariable(number)
	if g.chance(50) {
		limits := pick(g, "1, 3", "1, 2", "3, 1, -1", "0, 1, 0.5", "'1', '2'", "1, 0", "0.1, 0.35, 0.1")
		return "for " + v.name + " = " + limits + " do\n" + g.loopBody("", v) + "end\n"
	}
	limits := g.expand(pick(g, "1, $operand", "$operand, $operand", "$operand, $operand, $operand", "1, #$listvar", "#$listvar, 1, -1"))
	return "for " + v.name + " = " + limits + " do\n" + g.loopBody(breakWhenSpent, v) + "end\n"
}

// iterators are the expression lists of a generic for, with the kinds of their first two values.
var iterators = []struct {
	template   string
	key, value kind
}{
	{"pairs($list)", text, number}, {"ipairs($list)", number, number}, {"next, $list", text, number},
	{"pairs($bag)", text, anything}, {"ipairs($bag)", number, anything}, {"pairs($obj)", text, anything},
	{"string.gmatch($sentence, '(%w)(%w*)')", text, text}, {"$fn, $num, $num", number, number},
	{"coroutine.wrap(function$cobody), 1, 2", number, number}, {"$objvar, 1", number, number},
	{"function(limit, at) if at < limit then return at + 1, at * 2 end end, 3, 0, $any", number, number},
}

func (g *generator) genericFor() string {
	it := pick(g, iterators...)
	vs := []variable{g.newVariable(it.key), g.newVariable(it.value), g.newVariable(anything)}[:pick(g, 1, 2, 2, 2, 3)]
	names := vs[0].name
	for _, v := range vs[1:] {
		names += ", " + v.name
	}
	return "for " + names + " in " + g.expand(it.template) + " do\n" + g.loopBody(breakWhenSpent+"emit("+names+")\n", vs...) + "end\n"
}
