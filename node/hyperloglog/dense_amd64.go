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

func packDense(d *denseRegisters, r *Registers) {
	if cpu.X86.HasAVX2 {
		packDenseAVX2(d, r)
	} else {
		packDensePortable(d, r)
	}
}

//go:noescape
func addDenseAVX2(r *Registers, d *denseRegisters)

//go:noescape
func packDenseAVX2(d *denseRegisters, r *Registers)
