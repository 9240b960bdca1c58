package distance

import (
	"encoding/binary"
	"math"
)

// FromBFloat returns the value of a bfloat16 number, which is the upper half of a float32.
func FromBFloat(b uint16) float32 { return math.Float32frombits(uint32(b) << 16) }

// ToBFloat rounds f to the nearest bfloat16 number, with ties to even. It overflows to infinity.
func ToBFloat(f float32) uint16 {
	if math.IsNaN(float64(f)) {
		return 0x7fc0
	}
	bits := math.Float32bits(f)
	return uint16((bits + 0x7fff + bits>>16&1) >> 16)
}

func loadB16(b []byte) float32 { return FromBFloat(binary.LittleEndian.Uint16(b)) }

func dotB16(a, b, _ []byte) float64 {
	var sum float32
	for i := 0; i < len(a); i += 2 {
		sum += loadB16(a[i:]) * loadB16(b[i:])
	}
	return float64(sum)
}

func squaredL2ofB16(a, b, _ []byte) float64 {
	var sum float32
	for i := 0; i < len(a); i += 2 {
		d := loadB16(a[i:]) - loadB16(b[i:])
		sum += d * d
	}
	return float64(sum)
}
