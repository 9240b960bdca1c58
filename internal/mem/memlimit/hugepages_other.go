//go:build !linux

package memlimit

// DisableHugePages does nothing, because only Linux has transparent huge pages.
func DisableHugePages() error { return nil }
