package lua

import (
	"math"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/libm"
)

// FormatNumber converts a number to text as Lua does, with C's "%.14g".
func FormatNumber(f float64) string {
	var buf [24]byte
	return string(AppendNumber(buf[:0], f, 14))
}

// AppendNumber appends f as C's "%.*g" formats it.
func AppendNumber(b []byte, f float64, precision int) []byte {
	if i := int64(f); float64(i) == f && i > -1e14 && i < 1e14 && precision >= 14 && (i != 0 || !math.Signbit(f)) {
		return strconv.AppendInt(b, i, 10)
	}
	if f-f == 0 {
		// The shortest text that reads back as f is much faster to find, and the same if it is short enough.
		if size := math.Abs(f); size >= 1e-4 && size < 1e14 && precision == 14 {
			if short := strconv.AppendFloat(b, f, 'f', -1, 64); len(short)-len(b) <= precision {
				return short
			}
		}
		return strconv.AppendFloat(b, f, 'g', precision, 64)
	}
	if math.Signbit(f) {
		b = append(b, '-')
	}
	if f != f {
		return append(b, "nan"...)
	}
	return append(b, "inf"...)
}

// Space is the characters that C's isspace accepts.
const Space = " \t\n\v\f\r"

// ParseNumber converts text to a number as Lua does: what C's strtod reads, between spaces.
func ParseNumber(s string) (float64, bool) {
	if f, n := scanInteger(s); n == len(s) && n > 0 {
		return f, true
	}
	s = strings.TrimLeft(s, Space)
	f, n := ScanNumber(s)
	rest := strings.TrimLeft(s[n:], Space)
	return f, n > 0 && (rest == "" || rest[0] == 0)
}

// scanInteger reads up to 15 decimal digits, whose value is exact.
func scanInteger(s string) (f float64, n int) {
	var v int64
	for ; n < len(s) && n < 15 && isDigit(s[n]); n++ {
		v = v*10 + int64(s[n]-'0')
	}
	return float64(v), n
}

// ScanNumber reads the longest prefix of s that C's strtod accepts, and returns its length;
// 0 if there is none.
func ScanNumber(s string) (f float64, n int) {
	sign := 1.0
	if s != "" && (s[0] == '-' || s[0] == '+') {
		if n = 1; s[0] == '-' {
			sign = -1
		}
	}
	f, length := scanUnsigned(s[n:])
	if length == 0 {
		return 0, 0
	}
	return math.Copysign(f, sign), n + length
}

func scanUnsigned(s string) (f float64, n int) {
	if f, n = scanInteger(s); n > 0 && (n == len(s) || !isDigit(s[n]) && s[n] != '.' && !isLetter(s[n])) {
		return f, n
	}
	switch {
	case hasPrefixFold(s, "infinity"):
		return math.Inf(1), len("infinity")
	case hasPrefixFold(s, "inf"):
		return math.Inf(1), len("inf")
	case hasPrefixFold(s, "nan"):
		return libm.NaN, len("nan")
	case hasPrefixFold(s, "0x"):
		if digits, exponent := scanDigits(s[2:], isHexDigit, 'p'); digits > 0 {
			text := s[:2+digits+exponent]
			if n = len(text); exponent == 0 {
				text += "p0"
			}
			f, _ = strconv.ParseFloat(text, 64) // out of range gives infinity, as in C
			return f, n
		}
	}
	digits, exponent := scanDigits(s, isDigit, 'e')
	f, _ = strconv.ParseFloat(s[:digits+exponent], 64)
	return f, digits + exponent
}

// scanDigits returns the lengths of a mantissa with an optional point, and of its exponent.
func scanDigits(s string, digit func(byte) bool, marker byte) (mantissa, exponent int) {
	span := func(i int, digit func(byte) bool) int {
		for i < len(s) && digit(s[i]) {
			i++
		}
		return i
	}
	end := span(0, digit)
	if end < len(s) && s[end] == '.' {
		if end = span(end+1, digit); end == 1 {
			return 0, 0
		}
	}
	if end == 0 || end == len(s) || s[end]|0x20 != marker {
		return end, 0
	}
	first := end + 1
	if first < len(s) && (s[first] == '-' || s[first] == '+') {
		first++
	}
	if last := span(first, isDigit); last > first {
		return end, last - end
	}
	return end, 0
}

func hasPrefixFold(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}

func isDigit(c byte) bool    { return c >= '0' && c <= '9' }
func isLetter(c byte) bool   { return c|0x20 >= 'a' && c|0x20 <= 'z' }
func isHexDigit(c byte) bool { return isDigit(c) || c|0x20 >= 'a' && c|0x20 <= 'f' }

// ToInt64 truncates f as x86-64 does: a value out of range becomes the smallest integer.
func ToInt64(f float64) int64 {
	if f >= -1<<63 && f < 1<<63 {
		return int64(f)
	}
	return math.MinInt64
}

// ToUint64 truncates f as a C compiler for x86-64 does: negative numbers wrap around.
func ToUint64(f float64) uint64 {
	if f >= 1<<63 {
		return uint64(ToInt64(f-1<<63)) ^ 1<<63
	}
	return uint64(ToInt64(f))
}

// mod is Lua's %. The conversion keeps the compiler from fusing the multiplication and subtraction.
func mod(a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }
