//go:build !linux

package timerslack

// Widen does nothing: only Linux has the setting.
func Widen() bool { return false }
