package recovery

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

// Rehearse returns the error with which Recover would refuse or fail, before any shard is taken over. It loads the shards.
// Its only change is to finish the fence of a promotion that is already recorded.
func (c Cluster) Rehearse(ctx context.Context, selected clusterlog.Selection, o Options) (*Result, error) {
	o.DryRun, o.rehearsal = true, true
	r, err := c.Recover(ctx, selected, o)
	if errors.Is(err, snapshot.ErrNoData) { // Recover takes the prefix over, so that nodes can start empty
		return &Result{Shards: []*snapshot.Recovered{{Shard: selected.Shard}}}, nil
	}
	return r, err
}

// checkStopped rehearses a recovery, and watches its shards meanwhile. If an etcd at other endpoints has sealed a segment
// just now, it waits until the next one is overdue. Errors: ErrAlive, and those of Recover.
func (c Cluster) checkStopped(ctx context.Context, selected clusterlog.Selection, o Options) error {
	numbers, err := c.Repo.StoredShards(ctx)
	if err != nil {
		return err
	}
	watches := make([]*Watch, len(numbers))
	for i, n := range numbers {
		if watches[i], err = c.Watch(ctx, n); err != nil {
			return err
		}
	}
	r, err := c.Rehearse(ctx, selected, o)
	if err != nil {
		return err
	}
	watches = slices.DeleteFunc(watches, func(w *Watch) bool {
		return !slices.ContainsFunc(r.Shards, func(s *snapshot.Recovered) bool { return s.Shard == w.Shard })
	})
	var wait time.Duration
	for _, w := range watches {
		if w.Owner != nil && slices.Equal(w.Owner.Etcd, w.fence.Endpoints()) {
			continue
		}
		age, err := rescue.Age(ctx, c.Store, w.grewAt)
		if err != nil {
			return err
		}
		wait = max(wait, SealsWithin-max(age, 0))
	}
	return Observe(ctx, watches, wait)
}
