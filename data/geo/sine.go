package geo

import (
	"math"
	"math/big"
)

// The sines of C's library, by which Redis calculates distances, are rounded correctly but for very few;
// those of package math often have another last digit, which shows in a distance that is stored. The
// functions here calculate with about 70 bits, for the angles of coordinates: up to pi and a little.

// direction is the sine and the cosine of an angle, each as the sum of a float64 and what it lacks.
type direction struct{ sin, sinRest, cos, cosRest float64 }

// perRadian directions are known for each radian.
const perRadian = 64

var directions = func() (all [4*perRadian + 1]direction) {
	const precision = 200
	number := func(f float64) *big.Float { return new(big.Float).SetPrec(precision).SetFloat64(f) }
	times := func(a, b *big.Float) *big.Float { return new(big.Float).SetPrec(precision).Mul(a, b) }
	// Of one step, by its series.
	sinStep, cosStep := number(0), number(0)
	for i, term := 0, number(1); i < 24; i++ {
		sum := cosStep
		if i%2 == 1 {
			sum = sinStep
		}
		if i%4 < 2 {
			sum.Add(sum, term)
		} else {
			sum.Sub(sum, term)
		}
		term = term.Quo(term, number(perRadian*float64(i+1)))
	}
	sin, cos := number(0), number(1)
	for i := range all {
		d := &all[i]
		d.sin, d.sinRest = parts(sin)
		d.cos, d.cosRest = parts(cos)
		sin, cos = new(big.Float).Add(times(sin, cosStep), times(cos, sinStep)), new(big.Float).Sub(times(cos, cosStep), times(sin, sinStep))
	}
	return all
}()

func parts(x *big.Float) (float64, float64) {
	f, _ := x.Float64()
	rest, _ := new(big.Float).Sub(x, big.NewFloat(f)).Float64()
	return f, rest
}

// near is the known direction that is next to an angle from 0 to 4, and what its own sine and cosine
// differ by: they are those of r, which are r + sin and 1 + cos.
func near(angle float64) (known *direction, r, sin, cos float64) {
	i := int(angle*perRadian + 0.5)
	r = angle - float64(i)/perRadian // exact
	square := r * r
	sin = r * square * (-1./6 + float64(square*(1./120-float64(square*(1./5040-float64(square/362880))))))
	cos = -square/2 + float64(square*square*(1./24-float64(square*(1./720-float64(square/40320)))))
	return &directions[i], r, sin, cos
}

// turned is a*(1+cos) + b*(r+sin), where a and b have rests.
func turned(a, aRest, b, bRest, r, sin, cos float64) (float64, float64) {
	product := float64(b * r)
	rest := math.FMA(b, r, -product) + aRest + float64(a*cos) + float64(b*sin) + float64(bRest*r)
	sum := a + product
	// What a + product lacks, whichever is larger.
	other := sum - a
	rest += (a - (sum - other)) + (product - other)
	whole := sum + rest
	return whole, rest - (whole - sum)
}

func sine(angle float64) float64 {
	if angle < 0 {
		return -sine(-angle)
	}
	whole, _ := preciseSine(angle)
	return whole
}

func preciseSine(angle float64) (whole, rest float64) {
	d, r, sin, cos := near(angle)
	return turned(d.sin, d.sinRest, d.cos, d.cosRest, r, sin, cos)
}

func cosine(angle float64) float64 {
	d, r, sin, cos := near(math.Abs(angle))
	whole, _ := turned(d.cos, d.cosRest, -d.sin, -d.sinRest, r, sin, cos)
	return whole
}

// arcsine is that of a number from 0 to 1, and none, as in C, of one that came out a little larger.
func arcsine(x float64) float64 {
	const steep = 1 - 1e-14
	angle := math.Asin(x)
	if !(x < steep) {
		return angle
	}
	whole, rest := preciseSine(angle)
	return angle + ((x-whole)-rest)/math.Sqrt(1-float64(x*x))
}
