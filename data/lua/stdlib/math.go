package stdlib

import (
	"math"
	"math/rand/v2"

	"github.com/redoubtdb/redoubt/data/libm"
	"github.com/redoubtdb/redoubt/data/lua"
)

const radiansPerDegree = float64(math.Pi) / 180

func openMath(l *lua.Thread) *lua.Table {
	r := newRandom(rand.Int32())
	t := NewLibrary(l, []Entry{
		{"abs", unary(math.Abs)}, {"acos", inexact(math.Acos, libm.NaN)}, {"asin", inexact(math.Asin, libm.NaN)},
		{"atan2", binary(atan2)}, {"atan", unary(math.Atan)}, {"ceil", unary(math.Ceil)},
		{"cosh", inexact(math.Cosh, libm.NaN)}, {"cos", inexact(math.Cos, libm.Invalid)},
		{"deg", unary(func(x float64) float64 { return x / radiansPerDegree })},
		{"exp", unary(libm.Exp)},
		{"floor", func(l *lua.Thread) int { return l.Return(lua.Number(math.Floor(l.CheckNumber(1)))) }},
		{"fmod", binary(fmod)}, {"frexp", frexp},
		{"ldexp", func(l *lua.Thread) int {
			exponent := l.CheckInt(2)
			return l.Return(lua.Number(math.Ldexp(l.CheckNumber(1), exponent)))
		}},
		{"log10", unary(libm.Log10)}, {"log", unary(libm.Log)},
		{"max", func(l *lua.Thread) int { return extreme(l, 1) }}, {"min", func(l *lua.Thread) int { return extreme(l, -1) }},
		{"modf", modf}, {"pow", binary(libm.Pow)},
		{"rad", unary(func(x float64) float64 { return x * radiansPerDegree })},
		{"random", r.random},
		{"randomseed", func(l *lua.Thread) int { *r = *newRandom(int32(l.CheckInt(1))); return 0 }},
		{"sinh", unary(math.Sinh)}, {"sin", inexact(math.Sin, libm.Invalid)}, {"sqrt", inexact(math.Sqrt, libm.Invalid)},
		{"tanh", unary(math.Tanh)}, {"tan", inexact(math.Tan, libm.Invalid)},
	}...)
	t.Set(l, lua.String("pi"), lua.Number(math.Pi))
	t.Set(l, lua.String("huge"), lua.Number(math.Inf(1)))
	t.Set(l, lua.String("mod"), t.Get(lua.String("fmod")))
	return t
}

func unary(fn func(float64) float64) lua.Func {
	return func(l *lua.Thread) int { return l.Return(lua.Number(fn(l.CheckNumber(1)))) }
}

// inexact is unary for a function that gives a certain NaN outside of its domain.
func inexact(fn func(float64) float64, outside float64) lua.Func {
	return unary(func(x float64) float64 {
		switch y := fn(x); {
		case math.IsNaN(x):
			return x
		case math.IsNaN(y):
			return outside
		default:
			return y
		}
	})
}

// binary checks the second argument first, as the reference implementation does on x86-64.
func binary(fn func(x, y float64) float64) lua.Func {
	return func(l *lua.Thread) int {
		y := l.CheckNumber(2)
		return l.Return(lua.Number(fn(l.CheckNumber(1), y)))
	}
}

func atan2(y, x float64) float64 {
	if math.IsNaN(x) || math.IsNaN(y) {
		return x + y
	}
	return math.Atan2(y, x)
}

func fmod(x, y float64) float64 {
	switch r := math.Mod(x, y); {
	case math.IsNaN(x):
		return x
	case math.IsNaN(y):
		return y
	case math.IsNaN(r):
		return libm.Invalid
	default:
		return r
	}
}

func frexp(l *lua.Thread) int {
	mantissa, exponent := math.Frexp(l.CheckNumber(1))
	return l.Return(lua.Number(mantissa), lua.Int(exponent))
}

func modf(l *lua.Thread) int {
	x := l.CheckNumber(1)
	whole, fraction := math.Trunc(x), 0.0
	if !math.IsInf(x, 0) {
		fraction = x - whole
	}
	return l.Return(lua.Number(whole), lua.Number(math.Copysign(fraction, x)))
}

// extreme returns the largest argument, or for a sign of -1 the smallest.
func extreme(l *lua.Thread, sign float64) int {
	best := l.CheckNumber(1)
	for i := 2; i <= l.Top(); i++ {
		if x := l.CheckNumber(i); sign*x > sign*best {
			best = x
		}
	}
	return l.Return(lua.Number(best))
}

// generator is the sequence of POSIX's lrand48, which is the same everywhere for the same seed. It
// continues from one program to the next.
type generator uint64

func newRandom(seed int32) *generator {
	g := generator(uint32(seed))<<16 + 0x330e
	return &g
}

func (g *generator) next() int32 {
	*g = (*g*0x5deece66d + 0xb) & (1<<48 - 1)
	return int32(*g >> 17)
}

func (g *generator) random(l *lua.Thread) int {
	r := float64(g.next()%math.MaxInt32) / math.MaxInt32
	from, to := 1, 0
	switch l.Top() {
	case 0:
		return l.Return(lua.Number(r))
	case 1:
		to = l.CheckInt(1)
	case 2:
		from, to = l.CheckInt(1), l.CheckInt(2)
	default:
		l.Errorf("wrong number of arguments")
	}
	if from > to {
		l.ArgError(l.Top(), "interval is empty")
	}
	return l.Return(lua.Number(math.Floor(r*float64(int32(to-from+1))) + float64(from)))
}
