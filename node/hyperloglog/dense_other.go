//go:build !amd64 || purego

package hyperloglog

func addDense(r *Registers, d *denseRegisters)  { addDensePortable(r, d) }
func packDense(d *denseRegisters, r *Registers) { packDensePortable(d, r) }
