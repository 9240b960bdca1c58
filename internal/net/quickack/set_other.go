//go:build !linux

package quickack

func set(uintptr) {}
