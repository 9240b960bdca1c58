package snapshotter

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/internal/sys/diskspace"
	"github.com/redoubtdb/redoubt/node/ops/admin"
)

// ErrChildMemory means that the snapshot child was killed before it could exhaust the memory.
var ErrChildMemory = errors.New("the snapshot needs more memory than is free")

const (
	// memoryCheckEvery is how often a node measures its snapshot child.
	memoryCheckEvery = 10 * time.Millisecond
	// memoryMargin stays free: it is what the child may allocate between two checks.
	memoryMargin = 32 << 20
)

// limitChild kills a child once it, and what this process has grown by meanwhile, would take the memory that was
// free. It returns ErrChildMemory then, or nil when ctx ends.
//
// No estimate can replace this: a merge holds the largest value that has existed since the last snapshot.
// Nor can the OOM killer, which under Kubernetes kills the whole container.
func limitChild(ctx context.Context, child *os.Process, free int64) error {
	tick := time.NewTicker(memoryCheckEvery)
	defer tick.Stop()
	own := memlimit.Private(os.Getpid())
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		used := memlimit.Private(child.Pid)
		if exceedsFree(used, memlimit.Private(os.Getpid())-own, free) && child.Kill() == nil {
			return fmt.Errorf("%w: it was stopped at %s, and %s were free", ErrChildMemory, admin.Human(uint64(used)), admin.Human(uint64(free)))
		}
	}
}

// TempInMemory reports whether temporary files take memory.
func TempInMemory() bool { return diskspace.InMemory(os.TempDir()) }

func exceedsFree(child, nodeGrowth, free int64) bool {
	return child > 0 && child+nodeGrowth+memoryMargin > free
}
