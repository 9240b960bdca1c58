//go:build !linux

package diskspace

import "os"

// writeBack leaves the timing to the system, which has no call that only starts writeback.
func writeBack(*os.File, bool) error { return nil }
