package resp

import (
	"math"
	"math/big"
	"math/bits"
	"strconv"
)

// appendShortest appends f, which is finite and not 0, as redis-server 7.2 prints what is no whole
// number: with as few digits as read back as f. Which ones these are is found by the algorithm of
// Redis, Grisu2 (Florian Loitsch, "Printing Floating-Point Numbers Quickly and Accurately with
// Integers"), which takes one digit more than it must for one number in a thousand; strconv never does.
func appendShortest(dst []byte, f float64) []byte {
	if f < 0 {
		dst, f = append(dst, '-'), -f
	}
	var d decimal
	d.set(f)
	digits, point := d.text[:d.n], d.n+d.exponent // where the decimal point is, from the first digit
	far := point - 1                              // the exponent in scientific notation
	if far < 0 {
		far = -far
	}
	switch {
	case d.exponent >= 0 && far < d.n+7:
		dst = append(dst, digits...)
		return appendZeros(dst, d.exponent)
	case d.exponent < 0 && (d.exponent > -7 || far < 4):
		if point <= 0 {
			return append(appendZeros(append(dst, "0."...), -point), digits...)
		}
		return append(append(append(dst, digits[:point]...), '.'), digits[point:]...)
	}
	dst = append(dst, digits[0])
	if d.n > 1 {
		dst = append(append(dst, '.'), digits[1:]...)
	}
	dst = append(dst, 'e')
	if point > 0 {
		dst = append(dst, '+')
	}
	return strconv.AppendInt(dst, int64(point-1), 10)
}

func appendZeros(dst []byte, n int) []byte {
	for range n {
		dst = append(dst, '0')
	}
	return dst
}

// decimal is the number that its digits say, times ten to the power of exponent.
type decimal struct {
	text     [20]byte
	n        int
	exponent int
}

// set finds digits that read back as f, which is above 0.
func (d *decimal) set(f float64) {
	const fraction, hidden, bias = 52, 1 << 52, 1023 + 52
	mantissa, exponent := math.Float64bits(f)&(hidden-1), int(math.Float64bits(f)>>fraction)-bias
	if exponent > -bias {
		mantissa |= hidden
	} else {
		exponent++
	}
	// What is between the middles to the neighbours reads back as f. All three numbers have the
	// same exponent, and the highest bit of their 64 set.
	shift := bits.LeadingZeros64(mantissa)
	exact, half := mantissa<<shift, uint64(1)<<(shift-1)
	below := half
	if mantissa == hidden {
		below /= 2 // the neighbour below is half as far
	}
	power, scale := scaleFor(exponent - shift)
	high, low := power.times(exact+half)-1, power.times(exact-below)+1
	d.exponent = -scale
	d.generate(high, high-low, high-power.times(exact), uint(-(exponent - shift + power.exponent + 64)))
}

// generate takes digits of high, a number with point bits behind the binary point, until what is left
// is less than width, and brings the last one near to what is back below high.
func (d *decimal) generate(high, width, back uint64, point uint) {
	one := uint64(1) << point
	whole, rest := uint32(high>>point), high&(one-1)
	left := len(units) // digits before the decimal point that are not looked at yet
	for left > 0 && whole < units[left-1] {
		left--
	}
	for left > 0 {
		left--
		unit := units[left]
		d.add(uint64(whole / unit))
		whole %= unit
		if over := uint64(whole)<<point + rest; over <= width {
			d.exponent += left
			d.round(width, over, uint64(unit)<<point, back)
			return
		}
	}
	for unit := uint64(10); ; unit *= 10 {
		rest, width = rest*10, width*10
		d.add(rest >> point)
		rest &= one - 1
		left--
		if rest < width {
			d.exponent += left
			d.round(width, rest, one, back*unit)
			return
		}
	}
}

var units = [...]uint32{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9}

func (d *decimal) add(digit uint64) {
	if digit != 0 || d.n > 0 {
		d.text[d.n] = '0' + byte(digit)
		d.n++
	}
}

// round lowers the last digit, which is worth unit, while that brings over, how far the digits are
// below the upper limit, nearer to back.
func (d *decimal) round(width, over, unit, back uint64) {
	for over < back && width-over >= unit && (over+unit < back || back-over > over+unit-back) {
		d.text[d.n-1]--
		over += unit
	}
}

// scaled is fraction times two to the power of exponent; the fraction's highest bit is set.
type scaled struct {
	fraction uint64
	exponent int
}

// times is the upper half of the product of both fractions, rounded.
func (s scaled) times(fraction uint64) uint64 {
	high, low := bits.Mul64(s.fraction, fraction)
	return high + low>>63
}

// tens are powers of ten: of firstTen, and each the one before times ten to the power of stepTen.
var tens = func() (all [87]scaled) {
	for i := range all {
		all[i] = powerOfTen(firstTen + i*stepTen)
	}
	return all
}()

const firstTen, stepTen = -348, 8

func powerOfTen(n int) scaled {
	// Exact up to 10^348, which has 809 bits without its zeros.
	power := new(big.Float).SetPrec(2048).SetInt(new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(n, -n))), nil))
	if n < 0 {
		power.Quo(big.NewFloat(1).SetPrec(2048), power)
	}
	power.SetPrec(64)
	exponent := power.MantExp(power)
	fraction, _ := power.SetMantExp(power, 64).Uint64()
	return scaled{fraction, exponent - 64}
}

// scaleFor is a power of ten, and which, that brings numbers of 64 bits with this exponent to where
// generate takes them: 32 to 60 bits behind the binary point.
func scaleFor(exponent int) (scaled, int) {
	const log2 = 0.30102999566398114
	i := (int(float64(-(exponent+len(tens)))*log2) - firstTen) / stepTen
	for {
		switch at := exponent + tens[i].exponent + 64; {
		case at < -60:
			i++
		case at > -32:
			i--
		default:
			return tens[i], firstTen + i*stepTen
		}
	}
}
