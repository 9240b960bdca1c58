package snapshot

import (
	"cmp"
	"context"
	"os"

	"github.com/redoubtdb/redoubt/snapshot/spool"
)

// Workspace is a directory for a job's temporary files, which are encrypted. If the process is killed, the next job or
// snapshot in the same place removes them.
type Workspace struct {
	dir    string
	remove func() error
}

// NewWorkspace makes a Workspace in a directory, or in the system's for "". The caller closes it.
func NewWorkspace(parent string) *Workspace {
	dir, remove, err := tempDir(parent)
	if err != nil {
		// A small job writes no file, and should work on a read-only file system. A large one meets the cause again.
		return &Workspace{dir: cmp.Or(parent, os.TempDir()), remove: func() error { return nil }}
	}
	return &Workspace{dir, remove}
}

// Spools returns a maker of spools with buffers of its own. Their I/O fails once ctx has ended.
func (w *Workspace) Spools(ctx context.Context) *spool.Dir { return spoolsIn(ctx, w.dir) }

// Close removes the files.
func (w *Workspace) Close() {
	_ = w.remove() // the next job removes what is left
}
