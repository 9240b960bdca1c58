// Package distance computes inner products and squared Euclidean distances of vectors of little-endian
// IEEE 754 or bfloat16 numbers, at any alignment.
//
// It uses AVX2 with FMA where the processor has them, NEON on arm64, and portable code elsewhere. The
// implementations add in different orders, so results may differ between machines in their last bits.
// 16-bit and 32-bit components are summed with 32-bit precision.
package distance

import (
	"encoding/binary"
	"math"
)

// A Kernel computes one measure of a and b, which have the same length. If next is not empty, the kernel may
// prefetch it: a caller that compares a with many vectors passes the one that follows b.
type Kernel func(a, b, next []byte) float64

// Kernels are the measures for one component type.
type Kernels struct {
	Dot       Kernel
	SquaredL2 Kernel
}

// The fastest kernels for this processor.
var BFloat16, Float16, Float32, Float64 = fastest()

var (
	portableB16 = Kernels{dotB16, squaredL2ofB16}
	portable16  = Kernels{dot16, squaredL2of16}
	portable32  = Kernels{dot32, squaredL2of32}
	portable64  = Kernels{dot64, squaredL2of64}
)

func load16(b []byte) float32 { return FromHalf(binary.LittleEndian.Uint16(b)) }
func load32(b []byte) float32 { return math.Float32frombits(binary.LittleEndian.Uint32(b)) }
func load64(b []byte) float64 { return math.Float64frombits(binary.LittleEndian.Uint64(b)) }

func dot16(a, b, _ []byte) float64 {
	var sum float32
	for i := 0; i < len(a); i += 2 {
		sum += load16(a[i:]) * load16(b[i:])
	}
	return float64(sum)
}

func squaredL2of16(a, b, _ []byte) float64 {
	var sum float32
	for i := 0; i < len(a); i += 2 {
		d := load16(a[i:]) - load16(b[i:])
		sum += d * d
	}
	return float64(sum)
}

func dot32(a, b, _ []byte) float64 {
	var sum float32
	for i := 0; i < len(a); i += 4 {
		sum += load32(a[i:]) * load32(b[i:])
	}
	return float64(sum)
}

func squaredL2of32(a, b, _ []byte) float64 {
	var sum float32
	for i := 0; i < len(a); i += 4 {
		d := load32(a[i:]) - load32(b[i:])
		sum += d * d
	}
	return float64(sum)
}

func dot64(a, b, _ []byte) float64 {
	var sum float64
	for i := 0; i < len(a); i += 8 {
		sum += load64(a[i:]) * load64(b[i:])
	}
	return sum
}

func squaredL2of64(a, b, _ []byte) float64 {
	var sum float64
	for i := 0; i < len(a); i += 8 {
		d := load64(a[i:]) - load64(b[i:])
		sum += d * d
	}
	return sum
}
