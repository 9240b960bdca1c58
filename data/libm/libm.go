// Package libm has the functions of C's math library for which Go's results are not good enough to
// stand in: Go's math.Pow(10, -5) and math.Log10(1000), for example, are one bit off, and the last bit
// of many results depends on the processor.
//
// The functions here compute with about 100 bits and round once. Their results are correctly rounded
// in practice, as those of glibc nearly always are. NaN has the sign that it has on x86-64.
package libm

import "math"

// NaN is C's NAN. Go's has its lowest bit set, which a program can observe.
var NaN = math.Float64frombits(0x7ff8 << 48)

// Invalid is the NaN that an invalid operation gives on x86-64, which C prints as "-nan".
var Invalid = math.Copysign(NaN, -1)

// wide is the sum of two floats, the second of which is below the last bit of the first.
type wide struct{ hi, lo float64 }

var (
	ln2  = wide{math.Ln2, 2.3190468138462996e-17}
	ln10 = wide{math.Ln10, -2.1707562233822494e-16}
)

// sum is a + b, exactly.
func sum(a, b float64) wide {
	s := a + b
	v := s - a
	return wide{s, (a - (s - v)) + (b - v)}
}

func (a wide) add(b wide) wide {
	s := sum(a.hi, b.hi)
	return sum(s.hi, s.lo+(a.lo+b.lo))
}

func (a wide) mul(b wide) wide {
	p := float64(a.hi * b.hi)
	return sum(p, math.FMA(a.hi, b.hi, -p)+(float64(a.hi*b.lo)+float64(a.lo*b.hi)))
}

func (a wide) div(b wide) wide {
	q := a.hi / b.hi
	return sum(q, a.add(b.mul(wide{hi: -q})).hi/b.hi)
}

// inverseFactorials[i] is 1/(i+1)!.
var inverseFactorials = func() (f [11]wide) {
	f[0] = wide{hi: 1}
	for i := 1; i < len(f); i++ {
		f[i] = f[i-1].div(wide{hi: float64(i + 1)})
	}
	return f
}()

// expm1 is e^x - 1 for |x| < 0.4. It sums the series of a small fraction of x, and squares back.
func expm1(x wide) wide {
	const halvings = 6
	x = wide{x.hi / (1 << halvings), x.lo / (1 << halvings)}
	var y wide
	for i := len(inverseFactorials) - 1; i >= 0; i-- {
		y = y.add(inverseFactorials[i]).mul(x)
	}
	for range halvings {
		y = y.mul(y.add(wide{hi: 2}))
	}
	return y
}

// exp is e^x, rounded.
func exp(x wide) float64 {
	if !(math.Abs(x.hi) < 750) {
		return math.Exp(x.hi) // 0, infinity or NaN
	}
	k := math.Round(x.hi / math.Ln2)
	return math.Ldexp(expm1(x.add(ln2.mul(wide{hi: -k}))).add(wide{hi: 1}).hi, int(k))
}

// log is the logarithm of a positive, finite x: Go's estimate, improved by one step of Newton's method.
func log(x float64) wide {
	m, e := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m, e = 2*m, e-1
	}
	y := math.Log(m)
	step := expm1(wide{hi: -y}).mul(wide{hi: m}).add(wide{hi: m - 1})
	return ln2.mul(wide{hi: float64(e)}).add(step.add(wide{hi: y}))
}

func isFinite(x float64) bool { return x-x == 0 }

// Exp is C's exp.
func Exp(x float64) float64 {
	if x != x {
		return x
	}
	return exp(wide{hi: x})
}

// Log is C's log.
func Log(x float64) float64 {
	if x > 0 && isFinite(x) {
		return log(x).hi
	}
	return logLimit(x)
}

// Log10 is C's log10.
func Log10(x float64) float64 {
	if x > 0 && isFinite(x) {
		return log(x).div(ln10).hi
	}
	return logLimit(x)
}

// Log2 is C's log2.
func Log2(x float64) float64 {
	if x > 0 && isFinite(x) {
		return log(x).div(ln2).hi
	}
	return logLimit(x)
}

func logLimit(x float64) float64 {
	switch {
	case x == 0:
		return math.Inf(-1)
	case x < 0:
		return NaN
	}
	return x
}

// Pow is C's pow.
func Pow(x, y float64) float64 {
	integer := y == math.Trunc(y)
	switch {
	case y == 0 || x == 1:
		return 1
	case x != x && integer && math.Abs(math.Mod(y, 2)) == 1:
		return math.Abs(x)
	case x != x:
		return x
	case y != y:
		return y
	case x == 0 || !isFinite(x) || !isFinite(y):
		return math.Pow(x, y)
	case x < 0 && !integer:
		return Invalid
	case y == 0.5:
		return math.Sqrt(x)
	case integer && math.Abs(y) <= 1024:
		if p, ok := integerPower(x, int(y)); ok {
			return p
		}
	}
	logarithm := log(math.Abs(x))
	p := math.Exp(logarithm.hi * y)
	if math.Abs(logarithm.hi*y) < 750 {
		p = exp(logarithm.mul(wide{hi: y}))
	}
	if x < 0 && math.Mod(y, 2) != 0 {
		return -p
	}
	return p
}

// integerPower multiplies; false if the result is too close to the end of the range for that.
func integerPower(x float64, n int) (float64, bool) {
	p, square := wide{hi: 1}, wide{hi: x}
	for rest := max(n, -n); ; square = square.mul(square) {
		if rest&1 != 0 {
			p = p.mul(square)
		}
		if rest >>= 1; rest == 0 {
			break
		}
	}
	if size := math.Abs(p.hi); !(size > 1e-280 && size < 1e280) {
		return 0, false
	}
	if n < 0 {
		p = wide{hi: 1}.div(p)
	}
	return p.hi, true
}
