package snapshot

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// ClusterReach is Reach for a sharded cluster: the earliest moment from which on CreateCut accepts every moment.
// It is zero if there is none yet. etcd is asked only about shards that have no segment.
func (r *Repo) ClusterReach(ctx context.Context, t *etcdfence.Topology, head func(shard int) Head) (time.Time, error) {
	all, err := r.List(ctx)
	if err != nil {
		return time.Time{}, err
	}
	reaches := make([]*Reach, len(t.Shards))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(listParallel)
	for i := range t.Shards {
		entry := &t.Shards[i]
		g.Go(func() (err error) {
			if reaches[i], err = r.reachInCluster(ctx, entry, head(entry.Number), all); err != nil {
				return fmt.Errorf("find the earliest restore point of shard %d: %w", entry.Number, err)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil || slices.Contains(reaches, nil) {
		return time.Time{}, err
	}
	return slices.MaxFunc(reaches, func(a, b *Reach) int { return a.Time.Compare(b.Time) }).Time, nil
}

// reachInCluster is how far back one shard lets its cluster be restored. The zero Reach sets no limit.
func (r *Repo) reachInCluster(ctx context.Context, entry *etcdfence.ShardEntry, head Head, all []Summary) (*Reach, error) {
	if entry.State == etcdfence.Removed {
		if t, err := r.Tombstone(ctx, entry.Number); err != nil {
			return nil, err
		} else if t != nil {
			return &Reach{Time: t.Time}, nil
		}
	}
	l := r.shardLog(entry.Number, nil)
	begin, err := l.begin(ctx)
	if err == nil && begin == 0 {
		if l.head, err = r.headOrStored(ctx, entry.Number, head); err == nil {
			begin, err = l.begin(ctx)
		}
	}
	switch {
	case err != nil:
		return nil, err
	case begin != 1:
		return l.reachOfSnapshots(all, begin), nil
	case entry.Initial.Empty(): // it was added later, and had no slots before its log began
		return &Reach{}, nil
	}
	return l.reachOfStart(ctx)
}
