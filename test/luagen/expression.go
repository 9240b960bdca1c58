package luagen

import (
	"slices"
	"strings"
)

// leaves are the forms of each kind that contain no further expression.
var leaves = [...][]form{
	number: {
		{prefix, "$numvar"}, {prefix, "$numvar"}, {prefix, "$numvar"}, {prefix, "$numvar"},
		{atom, "$numlit"}, {atom, "$numlit"}, {atom, "$digit"}, {prefix, "$objvar.x"}, {arithmetic, "#$listvar"},
	},
	text: {{prefix, "$strvar"}, {atom, "$strlit"}},
	anything: {
		{prefix, "$anyvar"}, {prefix, "$anyvar"}, {prefix, "$numvar"}, {prefix, "$strvar"}, {prefix, "$listvar"},
		{atom, "nil"}, {atom, "true"}, {atom, "false"}, {atom, "$numlit"}, {atom, "$strlit"}, {prefix, "$listvar.$field"},
	},
	list:      {{prefix, "$listvar"}, {prefix, "$listvar"}, {atom, "{$digit, $numvar, x = $numlit}"}},
	bag:       {{prefix, "$bagvar"}, {prefix, "$bagvar"}, {atom, "{}"}},
	object:    {{prefix, "$objvar"}},
	metatable: {{prefix, "$metavar"}},
	callable:  {{prefix, "$fnvar"}},
	thread:    {{prefix, "$covar"}},
}

// branches are the other forms. A concatenation has at most one operand of unbounded length, so
// strings grow linearly.
var branches = [...][]form{
	number: {
		{arithmetic, "$operand3 $arith $operand3"}, {arithmetic, "$operand3 $arith $operand3"},
		{arithmetic, "$operand4 $arith $operand4"}, {arithmetic, "$operand4 $arith $operand4"},
		{arithmetic, "$numvar $arith $operand3"}, {arithmetic, "$operand3 $arith $numlit"},
		{arithmetic, "$numlit $arith $numlit"}, {arithmetic, "- $numlit $arith ($digit $arith $digit)"},
		{arithmetic, "- $operand3"}, {arithmetic, "'$digit' $arith $operand4"}, {arithmetic, "$operand4 $arith ' 0x1$digit '"},
		{arithmetic, "int($num) ^ $power"}, {arithmetic, "- $digit ^ $power"}, {arithmetic, "2 ^ - 2 ^ 2"}, {arithmetic, "$objvar ^ 2"},
		{arithmetic, "#$list4"}, {arithmetic, "#$bag4"}, {arithmetic, "#$stroperand4"},
		{arithmetic, "$obj4 $arith $any4"}, {arithmetic, "$num4 $arith $obj4"}, {arithmetic, "- $obj4"},
		{logical, "$list5[$key] or $num"}, {logical, "$list5.$field or $numlit"}, {prefix, "$obj5.$field"},
		{logical, "$any1 and $num1 or $num"}, {logical, "($cond) and $num1 or $num"}, {logical, "$num or $num"}, {logical, "$falsy or $num"},
		{logical, "$numvar and $num"}, {logical, "$varargs or $numlit"},
		{prefix, "$fn5($args)"}, {prefix, "$obj5:m($args)"}, {prefix, "$objvar($nums)"},
		{prefix, "emit($num)"}, {prefix, "($num)"}, {prefix, "num($any)"}, {prefix, "select('#', $anys)"},
		{prefix, "math.floor($operand)"}, {prefix, "math.max($num, $num)"}, {prefix, "bit.band($num, 255)"},
		{arithmetic, "$interference"},
	},
	text: {
		{joined, "$stroperand2 .. $bounded"}, {joined, "$bounded .. $stroperand2"}, {joined, "$bounded .. $strvar .. $bounded"},
		{joined, "($bounded .. $stroperand3) .. $bounded"}, {joined, "$num3 .. ''"}, {joined, "$bounded .. $objvar .. $bounded .. $bounded"},
		{joined, "$bounded .. (($cond) and $strlit or $strlit .. $strvar)"},
		{logical, "$any1 and $str1 or $str"}, {logical, "$str or $str"},
		{prefix, "tostring($num)"}, {prefix, "type($any)"}, {prefix, "emit($str)"}, {prefix, "cut($any)"},
		{prefix, "$str5:sub($int, $int)"}, {prefix, "$str5:upper()"}, {prefix, "string.reverse($stroperand)"}, {prefix, "cut$strlit"},
	},
	anything: {
		{logical, "$any and $any"}, {logical, "$any or $any"}, {logical, "$any1 and $any1 or $any1"}, {logical, "($any1 or $any1) and $any1"},
		{logical, "$cond"}, {logical, "$anyvar and $bagvar[$index]"}, {logical, "$objvar.next and $objvar.next.$field"},
		{arithmetic, "not $any4"}, {arithmetic, "not not $any4"}, {arithmetic, "not ($cond)"},
		{comparison, "$any2 $equal $any2"}, {comparison, "$operand3 $order $operand3"}, {comparison, "$strlit $order $str3 .. ''"},
		{comparison, "$obj4 $equal $obj4"}, {comparison, "$obj4 $order $obj4"}, {comparison, "$num3 $order $num3 == $any4"},
		{prefix, "$bag5[$key]"}, {prefix, "$list5[$any]"}, {prefix, "$bag5.$field"}, {prefix, "$obj5[$index]"},
		{prefix, "emit($anys)"}, {prefix, "pcall($fn, $args)"}, {prefix, "coroutine.resume($co, $args)"}, {prefix, "rawequal($any, $any)"},
		{prefix, "next($list)"}, {prefix, "select($index, $anys)"},
	},
	list: {
		{atom, "$listlit"}, {atom, "$listlit"}, {atom, "$listlit"}, {atom, "{}"}, {atom, "{$nums}"},
		{logical, "$any1 and $list1 or $list"}, {prefix, "emit($list)"}, {prefix, "short$listlit"},
	},
	bag: {{atom, "$baglit"}, {atom, "$baglit"}, {atom, "{$anys}"}, {logical, "$bag or $bag"}},
	object: {
		{prefix, "setmetatable({x = $num, y = $numlit, next = $objvar}, $meta)"}, {prefix, "setmetatable({x = $digit, y = $digit}, $metavar)"},
		{prefix, "$objvar.next"}, {logical, "$any1 and $obj1 or $obj"},
	},
	metatable: {{atom, "$metalit"}},
	callable: {
		{atom, "function$body"}, {atom, "function$body"}, {atom, "function$body"},
		{prefix, "coroutine.wrap(function$cobody)"}, {logical, "$any1 and $fn1 or $fn"},
	},
	thread: {{prefix, "coroutine.create(function$cobody)"}},
}

// expression returns an expression of a kind, in parentheses if its precedence is below level.
func (g *generator) expression(k kind, level int) string {
	if k == anything && g.chance(35) {
		k = g.anyKind()
	}
	if g.depth <= 0 || g.chance(25) {
		f := pick(g, leaves[k]...)
		return parenthesize(g.expand(f.template), f.level < level)
	}
	g.depth--
	defer func() { g.depth++ }()
	if g.chance(20) {
		if call, ok := g.namedCall(k); ok {
			return call
		}
	}
	f := pick(g, branches[k]...)
	return parenthesize(g.expand(f.template), f.level < level)
}

func parenthesize(code string, needed bool) string {
	if needed {
		return "(" + code + ")"
	}
	return code
}

// operand is an expression for an operator that checks its type. It may have the wrong type.
func (g *generator) operand(k kind, level int) string {
	if g.rand.IntN(1000) < g.faults {
		return g.expand("$wrong")
	}
	return g.expression(k, level)
}

// values returns a list of expressions. The last one may have any number of values.
func (g *generator) values(k kind, low, high int) string {
	code := g.repeat(low, high, ", ", func() string { return g.expression(k, logical) })
	if code != "" && k <= anything && g.chance(25) {
		code += ", " + g.multipleNumbers()
	}
	return code
}

func (g *generator) multipleNumbers() string {
	return g.expand(pick(g,
		"$varargs", "$varargs", "($varargs)", "unpack(short($listvar))", "unpack($listvar, 1, $index)",
		"$fnvar($numvar, $digit, $numlit)", "($fnvar(1, 2, 3))", "emit($numvar, nil, $digit)", "emit()",
	))
}

func (g *generator) varargs() string {
	if g.scope.varargs {
		return "..."
	}
	return g.expand("select(2, 0, $numvar, $digit)")
}

// interference returns an expression in which a call changes a variable that is also an operand.
func (g *generator) interference() string {
	return strings.ReplaceAll(g.expand(pick(g,
		"@ $arith (function() @ = $numlit return $digit end)()",
		"(function() @ = $numlit return $digit end)() $arith @",
		"(@) $arith (function() @ = $numlit return @ end)() $arith @",
		"#(@ .. (function() @ = $numlit return $digit end)() .. @)",
		"(@ $order (function() @ = $numlit return $digit end)() and 1 or 0)",
		"num(emit(@, (function() @ = $numlit end)(), @))",
		"num(emit{[@] = (function() @ = $digit return 1 end)(), @})",
	)), "@", g.variable(number))
}

// constructor returns a table constructor whose values are of a kind.
func (g *generator) constructor(k kind) string {
	var items []string
	if g.chance(4) {
		for range pick(g, 48, 49, 50, 51, 99, 100, 101) {
			items = append(items, g.expand(pick(g, "$digit", "$digit", "$digit", "$digit", "$numvar", "nil")))
		}
	}
	for range g.rand.IntN(6) {
		item := g.expand(pick(g, "", "", "", "", "$field = ", "[ $key ] = ", "[$index] = "))
		if g.chance(10) {
			item += "nil"
		} else {
			item += g.expression(k, logical)
		}
		items = slices.Insert(items, g.rand.IntN(len(items)+1), item)
	}
	if g.chance(25) {
		items = append(items, g.multipleNumbers())
	}
	if len(items) > 0 && g.chance(10) {
		items = append(items, "")
	}
	return "{" + strings.Join(items, pick(g, ", ", ", ", "; ")) + "}"
}
