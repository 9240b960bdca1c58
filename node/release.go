package node

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/memlimit"
	"github.com/redoubtdb/redoubt/node/internal/engine"
	"github.com/redoubtdb/redoubt/node/internal/memory/defrag"
)

// releaseEvery is how often a node looks for memory to give back.
const releaseEvery = 100 * time.Millisecond

func newDefragmenter(e *engine.Engine, s *settings, cfg *Config) *defrag.Defragmenter {
	return defrag.New(defrag.Env{
		Lock: e, Keyspace: e.Keyspace, Frozen: func() bool { return e.Frozen() != nil }, Settings: &s.defrag,
		Heap: cfg.PaceCollector, Forced: cfg.ForceDefrag,
	})
}

// releaseMemory gives memory back to the system that data no longer takes, until ctx ends.
func (n *Node) releaseMemory(ctx context.Context) error {
	tick := time.NewTicker(releaseEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		n.defrag.Work(ctx, releaseEvery)
		for n.engine.Release() && ctx.Err() == nil {
		}
		memlimit.AdjustHeap()
	}
}
