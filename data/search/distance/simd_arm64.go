//go:build !purego

package distance

const blockSize = 64

// hasSIMD is always true: Go requires NEON on arm64.
func hasSIMD() bool { return true }
