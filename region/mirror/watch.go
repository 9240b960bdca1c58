package mirror

import (
	"context"
	"sync"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// watchSealed signals when a shard's sealed pointer moves, until ctx ends. It only saves time: the pointers are also polled.
func watchSealed(ctx context.Context, c *clusterlog.Cluster, moved chan<- struct{}) error {
	var watchers sync.WaitGroup
	defer watchers.Wait()
	stops := map[int]context.CancelFunc{}
	for ; ctx.Err() == nil; _ = backoff.Sleep(ctx, pollEvery) {
		_ = c.Fence.WatchTopology(ctx, func(t *etcdfence.Topology) error { // polling reports the same errors
			for _, n := range t.Members() {
				if stops[n] == nil {
					ctx, stop := context.WithCancel(ctx)
					stops[n] = stop
					watchers.Go(func() { watchShard(ctx, c, n, moved) })
				}
			}
			for n, stop := range stops {
				if !t.Has(n) {
					stop()
					delete(stops, n)
				}
			}
			return nil
		})
	}
	return ctx.Err()
}

func watchShard(ctx context.Context, c *clusterlog.Cluster, shard int, moved chan<- struct{}) {
	for ; ctx.Err() == nil; _ = backoff.Sleep(ctx, pollEvery) {
		_ = etcdfence.Modes{Shard: c.Shard(shard).Fence}.Watch(ctx, func(etcdfence.Sealed) error {
			select {
			case moved <- struct{}{}:
			default:
			}
			return nil
		})
	}
}
