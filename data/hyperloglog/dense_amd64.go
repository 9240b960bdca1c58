//go:build !purego

package hyperloglog

import "golang.org/x/sys/cpu"

func addDense(r *Registers, d *denseRegisters) {
	if cpu.X86.HasAVX2 {
		addDenseAVX2(r, d)
	} else {
		addDensePortable(r, d)
	}
}

func mergeDense(d, other *denseRegisters) {
	if cpu.X86.HasAVX2 {
		mergeDenseAVX2(d, other)
	} else {
		mergeDensePortable(d, other)
	}
}

//go:noescape
func addDenseAVX2(r *Registers, d *denseRegisters)

//go:noescape
func mergeDenseAVX2(d, other *denseRegisters)
