package luagen

import (
	"fmt"
	"strconv"
	"strings"
)

func (g *generator) numberLiteral() string {
	switch n := g.rand.IntN(100); {
	case n < 55:
		return strconv.Itoa(g.between(1, 12))
	case n < 65:
		return strconv.Itoa(g.rand.IntN(1000000))
	case n < 75:
		return fmt.Sprintf("%d.%d", g.rand.IntN(20), g.rand.IntN(1000))
	case n < 78:
		return fmt.Sprintf("%de%d", g.between(1, 999), g.between(-20, 20))
	}
	return pick(g,
		"0", "0.0", ".5", "5.", "0.1", "2.5", "1e2", "1E+3", "25e-1", "0x10", "0XfF", "007", "255", "256", "65536", "1e14", "1e15",
		"2147483647", "2147483648", "4294967296", "9007199254740993", "123456789012345678", "1e100", "1e308", "5e-324", "1e999",
	)
}

func (g *generator) stringLiteral() string {
	switch n := g.rand.IntN(100); {
	case n < 50:
		return pick(g, `"a"`, `"b"`, `'x'`, `'y'`, `"key"`, `'user:'`, `""`, `"Hello"`, `'10'`, `"2"`, `"n"`, `' '`, `"a b"`)
	case n < 75:
		return g.word()
	case n < 90:
		return `"` + g.repeat(1, 4, "", func() string {
			return pick(g, "a", "Z", "'", `\n`, `\t`, `\\`, `\"`, `\0`, `\065`, `\255`, `\r`, `\a\b\f\v`, "\\\n", `\q`, "é", "--", "]]", "%")
		}) + `"`
	}
	// The space keeps a long string apart from a preceding bracket.
	return pick(g, " [[long]]", " [[\nfirst]]", " [==[a]]b]==]", " [=[two\nlines]=]", " [[a\r\nb\\n]]", " [[]]")
}

// word returns a quoted string of random letters, which covers the hash function.
func (g *generator) word() string {
	letters := make([]byte, pick(g, 1, 2, 3, 5, 8, 40))
	for i := range letters {
		letters[i] = byte('a' + g.rand.IntN(26))
	}
	return `"` + string(letters) + `"`
}

// quote returns a Lua literal with the value s.
func quote(s string) string {
	var b strings.Builder
	b.WriteByte('"')
	for _, c := range []byte(s) {
		switch {
		case c == '"' || c == '\\':
			b.Write([]byte{'\\', c})
		case c < ' ' || c > '~':
			fmt.Fprintf(&b, `\%03d`, c)
		default:
			b.WriteByte(c)
		}
	}
	b.WriteByte('"')
	return b.String()
}
