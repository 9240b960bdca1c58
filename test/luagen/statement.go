package luagen

import "strings"

// simpleStatements declare nothing outside themselves.
var simpleStatements = []string{
	"emit($anys)", "emit($anys)", "emit($num)", "emit($str)", "emit($strvar .. $stroperand3 .. $strvar)",
	"$numvar = $num", "$numvar = $num", "$strvar = $str", "$anyvar = $any", "$anyvar = $cond",
	"$listvar[#$listvar + 1] = $num", "$listvar[ $key ] = nil", "$listvar[#$listvar] = nil", "$bagvar[ $key ] = $any",
	"table.insert(short($listvar), $num4 + 0)", "table.insert(short($listvar), $int, ($num))", "emit(table.remove(short($listvar)))",
	"emit(table.remove(short($listvar), $int))", "rawset($listvar, $key, $num)", "emit(rawget($obj, '$field'))",
	"$fnvar($args)", "$objvar:m($args)", "emit($fn5($args))", "keep($fn)", "keep(function$body)",
	"function $objvar:m$methodbody", "function $objvar.next:m$methodbody", "function $fnvar$body", "function $bagvar.$field$body",
	"setmetatable($objvar, $meta)", "emit(getmetatable($objvar) == meta)",
	"emit(pcall(function$thunk))", "emit(pcall(function$thunk))", "emit(xpcall(function$thunk, function$handler))",
	"emit(pcall(function()\n$fault\nend))", "emit(pcall(function(a, s, v, t)\nlocal b, o, f = b, o, f\n$fault\nend, a, s, v, t))",
	"emit(xpcall(function()\n$fault\nend, function$handler))",
	"emit(pcall(function()\nlocal function fail() error($any, $level) end\nfail()\nend))",
	"emit(pcall(function()\nlocal function fail() error($strlit, $level) end\nreturn fail()\nend))",
	"emit(coroutine.resume($covar, $args))", "emit(coroutine.status($covar), coroutine.running() == $covar)",
	"do\nlocal co = coroutine.create(function$cobody)\nfor _ = 1, 3 do emit(coroutine.resume(co, $args)) emit(coroutine.status(co)) end\nend",
}

// aliasingStatements use one variable in several places: @n is a number, @s a text and @t a list.
var aliasingStatements = []string{
	"@n, $numvar = $numvar, @n", "@n, @t[@n] = $num, $num", "@t[@n], @n = $num, $num", "@t, @t.x = $list, $num", "@t[1], @t = $num, $list",
	"@t[@n], @t[1] = @t[1], @t[@n]", "@n, @n = $num, $num", "@n = $num4 $arith @n", "@n = $any1 and @n or $num", "@n = $fnvar(@n, @n, @n)",
	"@s = $bounded .. @s", "@s = @s .. @s .. $strvar\n@s = cut(@s)", "@t = {@t[1], #@t, x = @t.x}",
	"@t[@n] = (function() @n = $digit return $numlit end)()", "@t.x = (function() @t = {} return $numlit end)()",
	"emit(@t[(function() @t = {$digit} return 1 end)()])", "@t[@n], $numvar = 1, (function() @n = $digit return 2 end)()",
	"keep(function() @n = @n + 1 return @n end)", "keep(function() return @n, #@t end)",
}

// statement returns one or more lines that any statement can follow.
func (g *generator) statement() string {
	switch n := g.rand.IntN(100); {
	case n < 14:
		return g.local()
	case n < 26:
		return g.assignment()
	case n < 36:
		names := strings.NewReplacer("@n", g.variable(number), "@s", g.variable(text), "@t", g.variable(list))
		return g.expand(names.Replace(pick(g, aliasingStatements...))) + "\n"
	case n < 39:
		return g.libraryCall()
	case n < 50 && g.scope.yields:
		return g.yield()
	case n < 68 && g.blocks > 0:
		return g.compound()
	case n < 73 && g.blocks > 0:
		return g.localFunction()
	}
	return g.expand(pick(g, simpleStatements...)) + pick(g, "\n", "\n", "\n", ";\n")
}

func (g *generator) local() string {
	var vs []variable
	var names []string
	var kinds []kind
	for range pick(g, 1, 1, 2, 3) {
		v := g.newVariable(g.anyKind())
		if g.chance(4) {
			v = g.newVariable(pick(g, metatable, thread))
		}
		vs, names, kinds = append(vs, v), append(names, v.name), append(kinds, v.kind)
	}
	code := "local " + strings.Join(names, ", ")
	if len(vs) > 1 || vs[0].kind != anything || g.chance(60) {
		code += " = " + g.rightSide(kinds)
	}
	g.declare(vs...)
	return code + "\n"
}

func (g *generator) assignment() string {
	var targets []string
	var kinds []kind
	for range pick(g, 1, 2, 2, 3, 4) {
		k := g.anyKind()
		target := g.variable(k)
		switch {
		case k == number && g.chance(50):
			target = g.expand(pick(g, "$listvar[ $key ]", "$listvar.$field", "$objvar.$field", "$objvar[$index]", "emit($list)[$index]"))
		case k == anything && g.chance(30):
			target = g.expand("$bagvar[ $key ]")
		}
		targets, kinds = append(targets, target), append(kinds, k)
	}
	return strings.Join(targets, ", ") + " = " + g.rightSide(kinds) + "\n"
}

// rightSide returns values for targets of the given kinds: as many, more, or fewer.
func (g *generator) rightSide(kinds []kind) string {
	var values []string
	for i, k := range kinds {
		if i == len(kinds)-2 && k <= anything && kinds[i+1] <= anything && g.chance(20) {
			last := g.expression(number, logical)
			if kinds[i+1] != anything || g.chance(50) {
				last = g.multipleNumbers()
			}
			return strings.Join(append(values, last), ", ")
		}
		values = append(values, g.expression(k, logical))
	}
	if g.chance(10) {
		values = append(values, g.values(anything, 1, 2))
	}
	return strings.Join(values, ", ")
}

func (g *generator) yield() string {
	return g.expand(pick(g,
		"emit(coroutine.yield($nums))", "coroutine.yield($args)", "$numvar = $numvar $arith coroutine.yield($num)",
		"emit($num, {$num, coroutine.yield($num)})", "emit(pcall(coroutine.yield, $num))",
	)) + "\n"
}

func (g *generator) returnStatement() string {
	return "return " + g.values(g.scope.result, 1, pick(g, 1, 1, 3)) + "\n"
}

// emitLocals records the latest variables of the current function.
func (g *generator) emitLocals() string {
	var names []string
	vs := g.scope.variables
	for _, v := range vs[max(g.scope.own, len(vs)-8):] {
		names = append(names, v.name)
	}
	return "emit(" + strings.Join(names, ", ") + ")\n"
}
