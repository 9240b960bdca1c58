//go:build !purego

package bitmap

import "golang.org/x/sys/cpu"

func vectorKernels() kernels {
	if !cpu.X86.HasAVX2 {
		return kernels{}
	}
	// Each wrapper's stack check is a preemption point between two steps.
	return kernels{
		and:   func(dst, src []byte) { andAVX2(&dst[0], &src[0], len(dst)) },
		or:    func(dst, src []byte) { orAVX2(&dst[0], &src[0], len(dst)) },
		xor:   func(dst, src []byte) { xorAVX2(&dst[0], &src[0], len(dst)) },
		count: func(s []byte) int64 { return countAVX2(&s[0], len(s)) },
	}
}

//go:noescape
func andAVX2(dst, src *byte, n int)

//go:noescape
func orAVX2(dst, src *byte, n int)

//go:noescape
func xorAVX2(dst, src *byte, n int)

//go:noescape
func countAVX2(s *byte, n int) int64
