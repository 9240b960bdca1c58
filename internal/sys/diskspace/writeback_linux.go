package diskspace

import (
	"os"

	"golang.org/x/sys/unix"
)

// writeBack starts to write a file's dirty pages to the disk, and waits for them if asked.
func writeBack(f *os.File, wait bool) error {
	flags := unix.SYNC_FILE_RANGE_WRITE
	if wait {
		flags |= unix.SYNC_FILE_RANGE_WAIT_AFTER
	}
	switch err := unix.SyncFileRange(int(f.Fd()), 0, 0, flags); err {
	case nil, unix.ENOSYS, unix.EPERM, unix.EOPNOTSUPP, unix.EINVAL, unix.ESPIPE:
		// A sandbox may lack the call, and a pipe has no pages.
		return nil
	default:
		// The kernel reports a failed writeback only once, so a later Sync would succeed.
		return &os.PathError{Op: "write back", Path: f.Name(), Err: err}
	}
}
