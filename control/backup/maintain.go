package backup

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments/bucketclock"
	"github.com/redoubtdb/redoubt/snapshot"
)

var _ reconcile.ShardedSnapshotter = (*Worker)(nil)

const (
	// maintainFor is how long Maintain begins further snapshots. The cluster's other jobs wait meanwhile.
	maintainFor = 5 * time.Minute
	// shardTimeout bounds the wait for a shard's etcd, which may be unavailable while the others are not.
	shardTimeout = 10 * time.Second
)

// Maintain implements reconcile.ShardedSnapshotter. A shard that fails does not hold up the others.
func (w *Worker) Maintain(ctx context.Context, cluster string, due func(reconcile.Log, time.Duration) bool, progress func(string)) error {
	t, err := w.cluster(cluster).Topology(ctx)
	if t == nil {
		return err
	}
	store, repo, err := w.on(ctx, cluster, live)
	if err != nil {
		return err
	}
	defer store.Close()
	distances, err := repo.Distances(ctx, t.Members())
	if err != nil {
		return err
	}
	removed := w.collectRemoved(ctx, cluster, t)
	shards := dueShards(t.Members(), distances, time.Now(), due)
	return errors.Join(removed, w.snapshotShards(ctx, cluster, shards, distances, progress))
}

// dueShards returns the shards that need a snapshot, those that have waited longest first.
func dueShards(shards []int, distances map[int]snapshot.Distance, now time.Time, due func(reconcile.Log, time.Duration) bool) []int {
	since := func(n int) time.Time {
		if m := distances[n].Newest; m != nil {
			return m.CreatedAt
		}
		return distances[n].FirstSealed
	}
	shards = slices.DeleteFunc(shards, func(n int) bool { return !due(logOf(n, distances[n]), now.Sub(since(n))) })
	slices.SortStableFunc(shards, func(a, b int) int { return since(a).Compare(since(b)) })
	return shards
}

// collectRemoved deletes the objects of removed shards that the retention no longer needs.
func (w *Worker) collectRemoved(ctx context.Context, cluster string, t *etcdfence.Topology) error {
	keep, err := w.retention(ctx, cluster)
	if err != nil {
		return err
	}
	store, repo, err := w.on(ctx, cluster, live)
	if err != nil {
		return err
	}
	defer store.Close()
	heads := w.history(cluster, store, nil).Heads(shardTimeout)
	plan, err := repo.PlanRemoved(ctx, snapshot.GCOptions{Retention: keep, Grace: w.grace, Removed: snapshot.RemovedShards(t, heads)})
	if err != nil || plan.Objects() == 0 {
		return err
	}
	if err := bucketclock.CheckCleanUp(ctx, store, plan.CreatedAt); err != nil {
		return err
	}
	if err := w.ownership(store, cluster, firstShard).Check(ctx); err != nil {
		return err
	}
	return w.deletingLog(ctx, cluster, func() error {
		_, err := repo.RunGC(ctx, plan, nil)
		return err
	})
}

// replaceBase takes a system snapshot of each shard that would start from m, which is about to be removed.
// That is a snapshot from before the cluster was sharded, and no later snapshot of all shards can replace it.
func (w *Worker) replaceBase(ctx context.Context, repo *snapshot.Repo, m *snapshot.Manifest) error {
	t, err := w.cluster(m.Cluster).Topology(ctx)
	if t == nil || m.Cut {
		return err
	}
	distances, err := repo.Distances(ctx, t.Members())
	for n, d := range distances {
		if err == nil && d.Newest != nil && d.Newest.Name == m.Name {
			err = w.automatic(ctx, m.Cluster, n)
		}
	}
	return err
}

// checkEtcds fails if one of a cluster's etcds is unavailable. A job that waited for it would hold up those of other clusters.
func (w *Worker) checkEtcds(ctx context.Context, cluster string) error {
	ctx, cancel := context.WithTimeout(ctx, shardTimeout)
	defer cancel()
	if _, err := w.cluster(cluster).Slots(ctx); ctx.Err() != nil {
		return err
	}
	return nil
}
