package luagen

import (
	"strconv"
	"strings"
)

// Precedence levels of expressions, from loosest to tightest.
const (
	logical    = iota // and, or
	comparison        // <, ==
	joined            // ..
	arithmetic        // binary and unary operators; all their groupings are of kind number
	atom              // literals, constructors and functions
	prefix            // can be indexed and called
)

// form is a template for an expression, with its precedence.
type form struct {
	level    int
	template string
}

var kindsByName = map[string]kind{
	"num": number, "str": text, "any": anything, "list": list, "bag": bag,
	"obj": object, "meta": metatable, "fn": callable, "co": thread,
}

// expand replaces the placeholders in a template. "$num" is an expression of kind number, "$num3"
// one of at least precedence level 3, and "$numvar" a variable; the other kinds are in kindsByName.
// Other names are in choices or placeholder.
func (g *generator) expand(template string) string {
	var b strings.Builder
	for {
		before, rest, found := strings.Cut(template, "$")
		b.WriteString(before)
		if !found {
			return b.String()
		}
		template = strings.TrimLeft(rest, "abcdefghijklmnopqrstuvwxyz")
		name, level := rest[:len(rest)-len(template)], logical
		if template != "" && isDigit(template[0]) {
			level, template = int(template[0]-'0'), template[1:]
		}
		b.WriteString(g.placeholder(name, level))
	}
}

func (g *generator) placeholder(name string, level int) string {
	if k, ok := kindsByName[name]; ok {
		return g.expression(k, level)
	}
	if k, ok := kindsByName[strings.TrimSuffix(name, "var")]; ok {
		return g.variable(k)
	}
	if templates, ok := choices[name]; ok {
		return g.expand(pick(g, templates...))
	}
	switch name {
	case "operand":
		return g.operand(number, level)
	case "stroperand":
		return g.operand(text, level)
	case "nums":
		return g.values(number, 0, 3)
	case "args":
		return g.values(number, 3, 4)
	case "anys":
		return g.values(anything, 1, 3)
	case "varargs":
		return g.varargs()
	case "numlit":
		return g.numberLiteral()
	case "strlit":
		return g.stringLiteral()
	case "digit":
		return strconv.Itoa(g.rand.IntN(10))
	case "listlit":
		return g.constructor(number)
	case "baglit":
		return g.constructor(anything)
	case "metalit":
		return g.metatable()
	case "body":
		return g.generated(g.callableSignature())
	case "cobody":
		sig := g.callableSignature()
		sig.yields = true
		return g.generated(sig)
	case "methodbody":
		return g.generated(signature{params: []kind{number}, method: true})
	case "thunk":
		return g.generated(signature{result: anything})
	case "handler":
		return g.generated(signature{params: []kind{anything}, result: anything})
	case "comparator":
		return g.generated(signature{params: []kind{number, number}})
	case "interference":
		return g.interference()
	case "pattern":
		return g.pattern()
	case "format":
		return g.formatArguments()
	case "json":
		return g.json()
	case "data":
		return g.data(3)
	case "packed":
		return g.structCall()
	case "broken":
		return g.brokenChunk()
	}
	panic("luagen: unknown placeholder $" + name)
}

// choices are the placeholders that stand for one of several templates.
var choices = map[string][]string{
	"arith":   {"+", "+", "-", "-", "*", "*", "/", "%"},
	"order":   {"<", "<=", ">", ">="},
	"equal":   {"==", "~="},
	"field":   {"x", "x", "y", "y", "z"},
	"level":   {"0", "1", "2", "2", "3", "4"},
	"falsy":   {"nil", "false"},
	"bool":    {"true", "false"},
	"power":   {"0", "1", "2", "2", "3", "5", "-1", "-2", "0.5", "'2'"},
	"int":     {"$digit", "$digit", "1", "2", "3", "-1", "-$digit", "int($num)", "int($numvar)", "'$digit'", "$digit.5"},
	"index":   {"1", "2", "3", "$digit", "$digit", "1$digit"},
	"key":     {"$index", "$index", "$numvar", "$numvar", "$strvar", "$num", "$str", "$strlit", "$numlit", "$bool", "'$field'"},
	"bounded": {"$strlit", "$strlit", "$numlit", "$numvar", "$num3", "cut($any)"},
	"cond": {
		"$operand3 $order $operand3", "$numvar $order $numlit", "$any2 $equal $any2", "$numvar % 2 == 0",
		"$any", "$anyvar", "not $any4", "$any1 and $any1", "$any1 or $any1", "not ($any1 or $any1) and $any1",
	},
	"message": {`"failed"`, `"two words"`, `"CODE and text"`, `"-CODE text"`, `""`, `" "`, `"100%s"`, `"é\t"`, `"a\0b"`},
	"reply":   {"$int", "$strlit", "$bool", "nil", "{$reply, $int}", "{ok = 'fine'}", "{err = 'E $digit'}", "{double = $numlit}", "f"},
	"fault": {
		"local _ = $wrong $arith $wrong", "local _ = $numvar $arith $wrong", "local _ = - $wrong", "local _ = #$wrong",
		"local _ = $wrong .. $wrong", "local _ = $strlit .. $wrong .. $numvar", "local _ = $wrong $order $wrong",
		"local _ = $wrong.x.y", "local _ = $wrong[$index][$strvar].z", "local _ = ($wrong or $wrong).name.first",
		"$numvar()", "$strvar($digit)", "$listvar.missing()", "$objvar:missing()", "$listvar[$index]()", "$strvar:missing()", "$numvar:m()",
		"$numvar.x = 1", "$strvar.x = 1", "$listvar.missing.x = 1", "$listvar[nil] = 1", "$listvar[0/0] = 1", "local _ = {[nil] = 1}",
		"undefined = 1", "undefined()", "local _ = undefined.x", "string.extra = 1", "math.missing()", "function undefined() end",
		"for _ = $wrong, 0 do break end", "for _ = 1, $wrong do break end", "for _ = 1, 2, $wrong do break end", "for _ in $numvar do break end",
		"assert($falsy)", "assert($falsy, $message)", "error($message, $level)",
	},
	"wrong": {
		"$anyvar", "$strvar", "$numvar", "$listvar", "$fnvar", "$covar", "$objvar", "$listvar.missing", "$objvar.next.missing",
		"$bagvar[$index]", "$listvar[$strvar]", "(nil)", "(true)", "({})", "($strlit)", "math.missing", "($anyvar)", "($falsy or $anyvar)",
	},
	"argument": {"nil", "true", "{}", "type", "'x'", "''", "1", "'2'", "-1", "0", "{1, 2}"},
	"subject":  {"cut($str)", "$strlit", "$sentence", "$sentence", "$sentence"},
	"sentence": {
		`"hello world"`, `"key=val; k2=v2"`, `"  trim me  "`, `"f(a(b)c) [x]"`, `"user:1000:name"`, `"aaab"`, `"abcabc"`,
		`"3.14 -7 0x1F"`, `"A.b-C_d%e"`, `"a\0b\n\200"`, `"THE (quick) fox"`, `""`,
	},
	"replacement": {
		`"<%0>"`, `"%1"`, `"%2%1"`, `"%%"`, `""`, `"x%"`, `"%a"`, "$numlit", "string.upper", "emit", "function() end",
		"function(c) return c == 'a' and 1 end", "function() return {} end", "{a = 'A', hello = 1, b = false, [1] = 'one', c = true}",
	},
	"numeral": {
		`"10"`, `" 0x1f "`, `"1e2"`, `"1e"`, `".5"`, `"5."`, `"- 1"`, `"-7"`, `"+3"`, `""`, `" "`, `"0x"`, `"1 2"`, `"12\0"`, `"inf"`, `"-Infinity"`,
		`"0x1p4"`, `"0x.8"`, `"1e999"`, `"1e-999"`, `"z"`, `"101"`, `"0XA"`, `"\t8\n"`, `"1_0"`, `"-0x10"`, `"0b1"`, `"007"`, `"-0"`, `"nan"`,
	},
	"large": { // sources near the compiler's limits
		"('local x '):rep(196 + $digit)", "'return ' .. ('1, '):rep(244 + $digit) .. '1'", "'f(' .. ('x, '):rep(244 + $digit) .. '...)'",
		"'return ' .. ('('):rep(250) .. '1' .. (')'):rep(250)", "('do '):rep(15$digit) .. ('end '):rep(155)",
		"(('x'):rep(56 + $digit):gsub('()x', 'local x%1 ')) .. 'return function() return 0' .. ('x'):rep(65):gsub('()x', ' + x%1') .. ' end'",
	},
	"invalid": {"true", "false", "'null'", "'on'", "'maybe'"},
	"option":  {"b", "B", ">h", "<I2", "i3", "c0", "c3", "s", "x", "!2h", "!3", "i33", "y"},
	"special": {
		"1/0", "-1/0", "0/0", "-(0/0)", "-1 * 0", "tonumber('nan')", "(-$index) ^ 0.5", "math.sqrt(-1)", "math.log(-1)", "math.log10(-1)", "math.acos(2)",
		"math.fmod(1, 0)", "math.sin(1/0)", "math.exp(0/0)", "math.atan(0/0)", "math.atan2(0/0, 1)", "math.tanh(0/0)", "math.cosh(0/0)", "math.sinh(0/0)", "(0/0) ^ $power",
	},
	"bits": {"$num", "$numlit", "$int", "0xffffffff", "0x80000000", "0x12345678", "-2^31", "2^32 + 5"},
}
