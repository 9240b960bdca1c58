package snapshot

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/backoff"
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
