package resp

import (
	"bytes"
	"math/big"
	"math/bits"
	"strconv"
)

// extended is a finite LongDouble in machine words: mantissa times two to the power of exponent. Its
// operations cover everyday numbers without allocating, and round as big.Float does, which handles the rest.
type extended struct {
	mantissa uint64 // zero, or with its highest bit set
	exponent int
	negative bool
}

// parseExtended reads up to 19 characters: decimal digits and at most one point.
func parseExtended(b []byte, negative bool) (x extended, ok bool) {
	if len(b) == 0 || len(b) > 19 || string(b) == "." {
		return x, false
	}
	n, scale, point := uint64(0), uint64(1), false
	for _, c := range b {
		switch {
		case c == '.' && !point:
			point = true
		case !isDecimal(c):
			return x, false
		default:
			if n = 10*n + uint64(c-'0'); point {
				scale *= 10
			}
		}
	}
	// Both operands are normalized, so that the quotient has at least 127 bits.
	up, down := bits.LeadingZeros64(n), bits.LeadingZeros64(scale)
	n, scale = n<<up, scale<<down
	high, rest := bits.Div64(n>>1, n<<63, scale)
	low, rest := bits.Div64(rest, 0, scale)
	return roundExtended(high, low|min(rest, 1), down-up-127, negative), true
}

// roundExtended rounds a mantissa of 128 bits.
func roundExtended(high, low uint64, exponent int, negative bool) extended {
	if high|low == 0 {
		return extended{negative: negative}
	}
	if high == 0 {
		high, low, exponent = low, 0, exponent-64
	}
	up := bits.LeadingZeros64(high)
	x := extended{nearestEven(high<<up|low>>(64-up), low<<up), exponent + 64 - up, negative}
	if x.mantissa == 0 { // rounding has carried into bit 64
		x.mantissa, x.exponent = 1<<63, x.exponent+1
	}
	return x
}

// nearestEven rounds whole + fraction/2^64 to an integer.
func nearestEven(whole, fraction uint64) uint64 {
	if fraction|whole&1 > 1<<63 {
		whole++
	}
	return whole
}

// add returns x+y, unless the exact sum needs more than 128 bits or may be out of range.
func (x extended) add(y extended) (sum extended, ok bool) {
	switch {
	case y.mantissa == 0:
		return x, true
	case x.mantissa == 0:
		return y, true
	case x.exponent < y.exponent, x.exponent == y.exponent && x.mantissa < y.mantissa:
		x, y = y, x
	}
	up := x.exponent - y.exponent
	if up >= 64 || x.exponent+longDoublePrec >= longDoubleMaxExp {
		return sum, false
	}
	high, low := x.mantissa>>(64-up), x.mantissa<<up
	if x.negative == y.negative {
		low, carry := bits.Add64(low, y.mantissa, 0)
		return roundExtended(high+carry, low, y.exponent, x.negative), true
	}
	low, borrow := bits.Sub64(low, y.mantissa, 0)
	return roundExtended(high-borrow, low, y.exponent, x.negative), true
}

// printable reports whether x is in the range that append supports.
func (x extended) printable() bool { return -128 < x.exponent && x.exponent <= 0 }

// append is LongDouble.Append.
func (x extended) append(dst []byte) []byte {
	const one = 1e17
	point := -x.exponent
	whole := x.mantissa >> point
	high, low := bits.Mul64(x.mantissa<<max(64-point, 0), one)
	if down := point - 64; down > 0 {
		high, low = high>>down, high<<(64-down)|min(low, 1)
	}
	decimals := nearestEven(high, low)
	whole, decimals = whole+decimals/one, decimals%one
	if x.negative && whole|decimals != 0 {
		dst = append(dst, '-')
	}
	if dst = strconv.AppendUint(dst, whole, 10); decimals == 0 {
		return dst
	}
	at := len(dst)
	dst = strconv.AppendUint(dst, one+decimals, 10) // the leading 1 keeps the zeros, and becomes the point
	dst[at] = '.'
	return bytes.TrimRight(dst, "0")
}

func (x extended) float() *big.Float {
	f := newLongDouble().SetUint64(x.mantissa)
	if x.negative {
		f.Neg(f)
	}
	return f.SetMantExp(f, x.exponent)
}
