//go:build (amd64 || arm64) && !purego

package distance

// The assembly routines read n bytes, a positive multiple of blockSize, from a and b, and prefetch from next.

//go:noescape
func simdDotB16(a, b, next *byte, n int) float64

//go:noescape
func simdSquaredL2ofB16(a, b, next *byte, n int) float64

//go:noescape
func simdDot16(a, b, next *byte, n int) float64

//go:noescape
func simdSquaredL2of16(a, b, next *byte, n int) float64

//go:noescape
func simdDot32(a, b, next *byte, n int) float64

//go:noescape
func simdSquaredL2of32(a, b, next *byte, n int) float64

//go:noescape
func simdDot64(a, b, next *byte, n int) float64

//go:noescape
func simdSquaredL2of64(a, b, next *byte, n int) float64

func fastest() (b16, f16, f32, f64 Kernels) {
	if !hasSIMD() {
		return portableB16, portable16, portable32, portable64
	}
	return Kernels{withTail(simdDotB16, dotB16), withTail(simdSquaredL2ofB16, squaredL2ofB16)},
		Kernels{withTail(simdDot16, dot16), withTail(simdSquaredL2of16, squaredL2of16)},
		Kernels{withTail(simdDot32, dot32), withTail(simdSquaredL2of32, squaredL2of32)},
		Kernels{withTail(simdDot64, dot64), withTail(simdSquaredL2of64, squaredL2of64)}
}

// withTail makes a kernel that gives whole blocks to an assembly routine, and the rest to a portable kernel.
func withTail(blocks func(a, b, next *byte, n int) float64, tail Kernel) Kernel {
	return func(a, b, next []byte) (sum float64) {
		if len(a) != len(b) {
			panic("distance: vectors of different lengths")
		}
		if len(next) == 0 {
			next = b
		}
		n := len(a) &^ (blockSize - 1)
		if n > 0 {
			sum = blocks(&a[0], &b[0], &next[0], n)
		}
		if n < len(a) {
			sum += tail(a[n:], b[n:], nil)
		}
		return sum
	}
}
