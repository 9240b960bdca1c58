package luagen

import "strings"

// pattern returns a literal with a short pattern, which is occasionally malformed.
func (g *generator) pattern() string {
	item := func() string {
		if g.chance(10) {
			return pick(g, "%b()", "%f[%w]", "%f[%W]", "()", "%1", "(.)%1", "(", ")", "[", "%", "[^", "%b", "%f", "^", "$", "*")
		}
		return pick(g,
			".", ".", "a", "b", "l", " ", "=", ":", "%a", "%a", "%d", "%s", "%w", "%w", "%p", "%l", "%u", "%x", "%c", "%z", "%S", "%W", "%D",
			"%.", "%%", "%(", "[a-f]", "[^%s]", "[%w_]", "[]]", "[a-]", "[^:]", "[%a-z]",
		) + pick(g, "", "", "*", "+", "+", "-", "?")
	}
	group := func() string { return parenthesize(g.repeat(1, 2, "", item), g.chance(35)) }
	return quote(pick(g, "", "", "", "^") + g.repeat(1, pick(g, 1, 2, 3), "", group) + pick(g, "", "", "", "", "$"))
}

// conversions are those of string.format, with the flags that C defines for them.
var conversions = []struct{ letters, flags, argument string }{
	{"di", "-+ 0", "$int"}, {"d", "-+ 0", "-2^$digit * 1234567891"}, {"oxX", "-#0", "$digit * 987654321"}, {"u", "-0", "$index"},
	{"eEfgG", "-+ #0", "$num"}, {"fg", "-+ #0", "$numlit"}, {"s", "-", "$str"}, {"s", "-", "$num"}, {"q", "", "$str"}, {"c", "-", "$index * 13"},
}

// formatArguments returns the arguments for string.format.
func (g *generator) formatArguments() string {
	var format, args string
	for range g.between(1, 3) {
		c := pick(g, conversions...)
		format += pick(g, "", " ", "x=", "%%") + "%"
		for _, flag := range c.flags {
			if g.chance(20) {
				format += string(flag)
			}
		}
		format += pick(g, "", "", "1", "5", "12")
		if c.letters != "c" {
			format += pick(g, "", "", "", ".", ".0", ".2", ".14", ".20")
		}
		format += string(pick(g, []byte(c.letters)...))
		args += ", " + g.expand(c.argument)
	}
	if g.chance(6) {
		format += pick(g, "%", "%y", "%d", "%100d", "%.100f", "%------d", "%ld", "%*d")
	}
	return quote(format) + args
}

// data returns an expression for a tree of values to serialize.
func (g *generator) data(depth int) string {
	if depth == 0 || g.chance(35) {
		return g.expand(pick(g, "$numlit", "- $numlit", "$digit", "$numvar", "$strlit", "$strlit", "$strvar", "$bool", "{}", "cjson.null", "nil"))
	}
	keys := pick(g, []string{""}, []string{""}, []string{"$field = ", "[$strlit] = "}, []string{"", "[$index] = ", "[$numlit] = ", "$field = "})
	return "{" + g.repeat(1, 4, ", ", func() string { return g.expand(pick(g, keys...)) + g.data(depth-1) }) + "}"
}

// json returns a literal with a JSON text, which is occasionally malformed.
func (g *generator) json() string {
	s := g.jsonValue(3)
	if g.chance(25) {
		at := g.rand.IntN(len(s))
		s = s[:at] + pick(g, "", "", ",", `"`, "]", "}", `\`, "x", "\x00") + s[at+g.rand.IntN(2):]
	}
	return quote(s)
}

func (g *generator) jsonValue(depth int) string {
	switch n := g.rand.IntN(10); {
	case depth > 0 && n < 3:
		return "[" + g.repeat(0, 5, pick(g, ",", " , "), func() string { return g.jsonValue(depth - 1) }) + "]"
	case depth > 0 && n < 7:
		return "{" + g.repeat(0, 5, ",", func() string { return g.word() + pick(g, ":", ": ") + g.jsonValue(depth-1) }) + "}"
	}
	return pick(g,
		"null", "true", "false", "0", "-0", "12", "-3.5", "1e3", "1E-2", "12345678901234567890", "0x1f", "+1", "01", "1.", "Infinity",
		`""`, `"text"`, `"a\/b\n\"\\"`, `"\u00e9\u20ac"`, `"\ud83d\ude00"`, `"\ud83d"`, `"\u0000"`, `"é"`,
	)
}

// structFields are options of struct.pack, with their values.
var structFields = []struct{ option, value string }{
	{"b", "$int"}, {"B", "$index * 20"}, {"h", "$int * 1000"}, {"H", "$index * 5000"}, {"i", "$int * 100000"}, {"I", "$index"},
	{"l", "$int * 2^40"}, {"L", "$index * 2^50"}, {"T", "$index"}, {"i1", "$int"}, {"i2", "$int"}, {"I3", "$index * 70000"}, {"i8", "$int"},
	{"f", "$int / 3"}, {"d", "$numlit"}, {"s", "$strlit"}, {"c2", "$strlit"}, {"Bc0", "3, 'abc'"},
	{"x", ""}, {">", ""}, {"<", ""}, {"!4", ""}, {"!", ""}, {" ", ""},
}

// structCall returns a function body that packs values and unpacks them.
func (g *generator) structCall() string {
	var format strings.Builder
	var args string
	for range g.between(1, 5) {
		f := pick(g, structFields...)
		format.WriteString(f.option)
		if f.value != "" {
			args += ", " + g.expand(f.value)
		}
	}
	return "local layout = " + quote(format.String()) + "\nlocal bytes = emit(struct.pack(layout" + args + "))\n" +
		"emit(pcall(struct.size, layout))\nreturn struct.unpack(layout, bytes" + pick(g, "", "", "", ", 1", ":sub(1, -2)") + ")"
}
