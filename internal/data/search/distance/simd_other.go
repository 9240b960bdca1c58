//go:build (!amd64 && !arm64) || purego

package distance

func fastest() (f16, f32, f64 Kernels) { return portable16, portable32, portable64 }
