package bitmap

const (
	blockSize = 64
	// maxStep bounds one call of a kernel, because the runtime cannot preempt assembly.
	maxStep = 64 << 10
)

// kernels work on a positive number of whole blocks.
type kernels struct {
	and, or, xor func(dst, src []byte)
	count        func(s []byte) int64
}

// vector is zero if this processor has no kernels.
var vector = vectorKernels()

// step returns how many of n bytes the next call of a kernel takes.
func step(n int) int { return min(n&^(blockSize-1), maxStep) }

// combineBlocks applies a kernel, if there is one, to strings of equal length, and returns what is left of them.
func combineBlocks(kernel func(dst, src []byte), dst, src []byte) ([]byte, []byte) {
	for kernel != nil && len(dst) >= blockSize {
		n := step(len(dst))
		kernel(dst[:n], src[:n])
		dst, src = dst[n:], src[n:]
	}
	return dst, src
}

func countBlocks(s []byte) (count int64, rest []byte) {
	for vector.count != nil && len(s) >= blockSize {
		n := step(len(s))
		count, s = count+vector.count(s[:n]), s[n:]
	}
	return count, s
}
