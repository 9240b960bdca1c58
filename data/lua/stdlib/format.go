package stdlib

import (
	"math"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/lua"
)

// format is string.format: C's printf without pointers and length modifiers.
func format(l *lua.Thread) int {
	rest, b := l.CheckString(1), l.NewBuffer()
	for arg := 1; ; {
		plain, after, more := strings.Cut(rest, "%")
		if b.Write(plain); !more {
			return l.Return(b.Value())
		}
		l.Work(50)
		if strings.HasPrefix(after, "%") {
			b.Add('%')
			rest = after[1:]
			continue
		}
		if arg++; arg > l.Top() {
			l.ArgError(arg, "no value")
		}
		var d directive
		rest = d.parse(l, after)
		d.write(l, &b, arg)
	}
}

// directive is what follows a % in a format.
type directive struct {
	flags     string
	width     int
	precision int // -1: none
	verb      byte
}

func (d *directive) has(flag byte) bool {
	return d.flags != "" && strings.IndexByte(d.flags, flag) >= 0
}

// parse reads the directive at the start of s, and returns the rest.
func (d *directive) parse(l *lua.Thread, s string) string {
	rest := s
	if s != "" && s[0] <= '0' { // all flags come before the letters and other digits
		rest = strings.TrimLeft(s, "-+ #0")
	}
	if d.flags = s[:len(s)-len(rest)]; len(d.flags) > 5 {
		l.Errorf("invalid format (repeated flags)")
	}
	d.width, rest = twoDigits(rest)
	if d.precision = -1; strings.HasPrefix(rest, ".") {
		d.precision, rest = twoDigits(rest[1:])
	}
	if rest == "" {
		return ""
	}
	if isDigit(rest[0]) {
		l.Errorf("invalid format (width or precision too long)")
	}
	d.verb = rest[0]
	return rest[1:]
}

func twoDigits(s string) (n int, rest string) {
	for i := 0; i < 2 && s != "" && isDigit(s[0]); i++ {
		n, s = n*10+int(s[0]-'0'), s[1:]
	}
	return n, s
}

// write formats an argument.
func (d *directive) write(l *lua.Thread, b *lua.Buffer, arg int) {
	switch d.verb {
	case 'c':
		// C formats into a string that a NUL ends, and so loses the padding after one.
		c := byte(0)
		if n := l.CheckNumber(arg); math.Abs(n) < 1<<31 {
			c = byte(int32(n))
		}
		start := len(b.B)
		d.pad(b, "", 0, string([]byte{c}))
		b.B = b.B[:start+len(lua.CString(string(b.B[start:])))]
	case 'd', 'i':
		n := lua.ToInt64(l.CheckNumber(arg))
		d.integer(b, d.sign(n < 0), uint64(max(n, -n)), 10)
	case 'u':
		d.integer(b, "", lua.ToUint64(l.CheckNumber(arg)), 10)
	case 'o':
		d.integer(b, "", lua.ToUint64(l.CheckNumber(arg)), 8)
	case 'x', 'X':
		d.integer(b, "", lua.ToUint64(l.CheckNumber(arg)), 16)
	case 'e', 'E', 'f', 'g', 'G':
		d.float(b, l.CheckNumber(arg))
	case 'q':
		quote(l, b, l.CheckString(arg))
	case 's':
		s := l.CheckString(arg)
		if d.precision >= 0 {
			s = lua.CString(s[:min(len(s), d.precision)])
		} else if len(s) < 100 { // a longer one does not pass through C's printf
			s = lua.CString(s)
		}
		d.pad(b, "", 0, s)
	default:
		l.Errorf("invalid option '%%%s' to 'format'", lua.CString(string([]byte{d.verb})))
	}
}

func (d *directive) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case d.has('+'):
		return "+"
	case d.has(' '):
		return " "
	}
	return ""
}

// zeroFill is how many zeros the flag 0 puts into a number of so many bytes.
func (d *directive) zeroFill(length int) int {
	if d.has('0') && !d.has('-') {
		return max(0, d.width-length)
	}
	return 0
}

// pad writes a prefix, zeros and a text, with spaces up to the width.
func (d *directive) pad(b *lua.Buffer, prefix string, zeros int, text string) {
	fill := func(c byte, n int) {
		for range n {
			b.Add(c)
		}
	}
	spaces, left := d.width-len(prefix)-zeros-len(text), d.has('-')
	if !left {
		fill(' ', spaces)
	}
	b.Write(prefix)
	fill('0', zeros)
	if b.Write(text); left {
		fill(' ', spaces)
	}
}

func (d *directive) integer(b *lua.Buffer, prefix string, n uint64, base int) {
	var buf [24]byte
	digits := strconv.AppendUint(buf[:0], n, base)
	if n == 0 && d.precision == 0 {
		digits = nil
	}
	zeros := max(0, d.precision-len(digits))
	switch {
	case !d.has('#'):
	case base == 16 && n != 0:
		prefix = "0" + string(rune(d.verb))
	case base == 8 && (n != 0 || len(digits) == 0):
		zeros = max(zeros, 1)
	}
	if d.precision < 0 {
		zeros += d.zeroFill(len(prefix) + zeros + len(digits))
	}
	d.pad(b, prefix, zeros, d.cased(string(digits)))
}

// cased is a number's text in the case of the verb.
func (d *directive) cased(s string) string {
	if isUpper(d.verb) {
		return strings.ToUpper(s)
	}
	return s
}

func (d *directive) float(b *lua.Buffer, f float64) {
	sign := d.sign(math.Signbit(f))
	if f = math.Abs(f); f-f != 0 {
		d.pad(b, sign, 0, d.cased(lua.FormatNumber(f)))
		return
	}
	verb, precision := d.verb|0x20, d.precision
	if precision < 0 {
		precision = 6
	}
	if verb == 'g' {
		if precision = max(precision, 1); d.has('#') { // it keeps trailing zeros
			verb, precision = fixedOrExponent(f, precision)
		}
	}
	text := strconv.FormatFloat(f, verb, precision, 64)
	if d.has('#') && !strings.Contains(text, ".") {
		mantissa := strings.IndexByte(text+"e", 'e')
		text = text[:mantissa] + "." + text[mantissa:]
	}
	d.pad(b, sign, d.zeroFill(len(sign)+len(text)), d.cased(text))
}

// fixedOrExponent chooses the verb and precision that %g stands for.
func fixedOrExponent(f float64, digits int) (verb byte, precision int) {
	_, text, _ := strings.Cut(strconv.FormatFloat(f, 'e', digits-1, 64), "e")
	if exponent, _ := strconv.Atoi(text); exponent >= -4 && exponent < digits {
		return 'f', digits - 1 - exponent
	}
	return 'e', digits - 1
}

// quote writes a string so that Lua reads it back.
func quote(l *lua.Thread, b *lua.Buffer, s string) {
	b.Add('"')
	for i := range len(s) {
		l.Work(1)
		switch c := s[i]; c {
		case '"', '\\', '\n':
			b.Add('\\')
			b.Add(c)
		case '\r':
			b.Write(`\r`)
		case 0:
			b.Write(`\000`)
		default:
			b.Add(c)
		}
	}
	b.Add('"')
}
