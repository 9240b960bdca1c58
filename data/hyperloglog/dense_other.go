//go:build !amd64 || purego

package hyperloglog

func addDense(r *Registers, d *denseRegisters) { addDensePortable(r, d) }
func mergeDense(d, other *denseRegisters)      { mergeDensePortable(d, other) }
