//go:build (!amd64 && !arm64) || purego

package distance

func fastest() (b16, f16, f32, f64 Kernels) { return portableB16, portable16, portable32, portable64 }
