//go:build !amd64 || purego

package bitmap

func vectorKernels() kernels { return kernels{} }
