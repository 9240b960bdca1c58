package snapshot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// memoryCheckEvery is how often replayGuarded measures the free memory.
const memoryCheckEvery = 20 * time.Millisecond

// replayGuarded is replayTo in place of a merge, for a caller that has not planned for the whole shard. It gives up
// when a quarter of the memory that was free is left, because the machine's nodes and etcd need that.
func (r *Repo) replayGuarded(ctx context.Context, src Source, upTo uint64, p *meter) (*replay, error) {
	found, err := r.candidates(ctx, src.Shard, upTo)
	if err != nil {
		return nil, err
	}
	free := r.freeMemory()
	floor := free / 4
	tooLarge := fmt.Errorf("shard %d does not fit into the %d MiB of memory that can be spared", src.Shard, (free-floor)>>20)
	if len(found) > 0 && found[0].shard.RDB.Size > free-floor {
		return nil, tooLarge
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for r.freeMemory() > floor {
			if backoff.Sleep(ctx, memoryCheckEvery) != nil {
				return
			}
		}
		cancel(tooLarge)
	})
	st, err := r.replayTo(ctx, src, upTo, p)
	cancel(nil)
	watching.Wait()
	if err != nil && errors.Is(context.Cause(ctx), tooLarge) {
		return nil, tooLarge
	}
	return st, err
}

// memoryGuard returns merge.Options.HasMemory. It also observes GOMEMLIMIT, because a merge may run inside a node.
func (r *Repo) memoryGuard(shard int) func(int64) bool {
	free := func() int64 { return min(r.freeMemory(), memlimit.Available()-memlimit.Private(os.Getpid())) }
	warn := sync.OnceFunc(func() {
		r.log.Warn("memory is short, so the merge may replay the log several times", "shard", shard)
	})
	var granted bool
	return func(bytes int64) bool {
		enough := free() >= bytes
		if !enough && granted { // passes within the budget leave too little garbage to be worth a collection
			memlimit.Release()
			enough = free() >= bytes
		}
		if granted = granted || enough; !enough {
			warn()
		}
		return enough
	}
}
