//go:build !purego

package distance

import "golang.org/x/sys/cpu"

const blockSize = 32

func hasSIMD() bool { return cpu.X86.HasAVX2 && cpu.X86.HasFMA && hasF16C() }

// hasF16C reports whether the processor converts 16-bit numbers, which package cpu does not tell.
func hasF16C() bool
