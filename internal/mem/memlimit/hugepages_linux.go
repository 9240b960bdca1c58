package memlimit

import (
	"bytes"
	"os"

	"golang.org/x/sys/unix"
)

// DisableHugePages turns transparent huge pages off for the process and its children, unless the system uses
// them only on request. Otherwise the kernel fills the pages that the process has returned, to make huge ones.
func DisableHugePages() error {
	mode, _ := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled") // a sandbox may hide it
	return disableHugePages(mode)
}

func disableHugePages(mode []byte) error {
	if bytes.Contains(mode, []byte("[madvise]")) || bytes.Contains(mode, []byte("[never]")) {
		return nil
	}
	return os.NewSyscallError("prctl", unix.Prctl(unix.PR_SET_THP_DISABLE, 1, 0, 0, 0))
}
