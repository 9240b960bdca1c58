package restores

import (
	"context"
	"errors"
	"fmt"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/arena"
	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/base/bytesize"
)

// ErrTooLarge is the error for a restore whose keys do not fit in Service.Memory.
var ErrTooLarge = errors.New("the selected keys do not fit in the control plane's memory")

const measureEvery = 50 * time.Millisecond

// withinMemory stops work when the process has grown by more than limit. How much memory a plan needs is known only
// once it is made, and an out-of-memory kill would affect every cluster.
func withinMemory(ctx context.Context, limit bytesize.Size, work func(context.Context) error) error {
	var measuring sync.WaitGroup
	defer measuring.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	before := memoryInUse()
	measuring.Go(func() {
		for backoff.Sleep(ctx, measureEvery) == nil {
			if memoryInUse()-before > int64(limit) {
				stop(fmt.Errorf("%w (--changes-memory is %s): raise that limit, restore fewer keys at a time, or run `redoubt restore` with --etcd and --store", ErrTooLarge, limit))
			}
		}
	})
	err := work(ctx)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// memoryInUse is the live heap as of the last garbage collection, and the keys outside the heap.
func memoryInUse() int64 {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	return int64(live[0].Value.Uint64()) + arena.Mapped()
}
