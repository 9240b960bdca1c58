//go:build !linux

package large

func preferHuge([]byte) {}
