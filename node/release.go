package node

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/memory/defrag"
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
	n.engine.Activity.Note() // the node is about to load
	for late := false; late || n.engine.Activity.Sleep(ctx, releaseEvery) == nil; {
		began := time.Now()
		if n.defrag.Work(ctx, releaseEvery); n.defrag.Stats().Effort > 0 || n.Role() == RoleLoading {
			n.engine.Activity.Note()
		}
		for n.engine.Release() && ctx.Err() == nil {
			n.engine.Activity.Note()
		}
		memlimit.AdjustHeap()
		late = time.Since(began) >= releaseEvery && ctx.Err() == nil
	}
	return ctx.Err()
}
