package distance

import "math"

const (
	halfSign     = 0x8000
	halfInfinity = 0x7c00
	halfMinimum  = 0x0400 // the smallest normal number, 2^-14
)

// FromHalf returns the value of an IEEE 754 binary16 number.
func FromHalf(h uint16) float32 {
	sign, magnitude := uint32(h&halfSign)<<16, uint32(h&^halfSign)
	switch {
	case magnitude >= halfInfinity:
		return math.Float32frombits(sign | 0x7f800000 | magnitude<<13)
	case magnitude >= halfMinimum:
		return math.Float32frombits(sign | (magnitude<<13 + (127-15)<<23))
	}
	return math.Float32frombits(sign | math.Float32bits(float32(magnitude)*0x1p-24))
}

// ToHalf rounds f to the nearest binary16 number, with ties to even. It overflows to infinity.
func ToHalf(f float64) uint16 {
	sign := uint16(math.Float64bits(f)>>48) & halfSign
	f = math.Abs(f)
	switch {
	case math.IsNaN(f):
		return halfInfinity | 0x200
	case f >= 0x1p16:
		return sign | halfInfinity
	case f < 0x1p-14:
		return sign | uint16(math.RoundToEven(f*0x1p24))
	}
	const dropped = 52 - 10
	bits := math.Float64bits(f) - (1023-15)<<52
	bits += 1<<(dropped-1) - 1 + bits>>dropped&1 // a carry moves into the exponent
	return sign | uint16(bits>>dropped)
}
