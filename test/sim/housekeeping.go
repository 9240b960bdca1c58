package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// Snapshots are made and cleaned up after while the faults go on, so that restarting nodes load them and
// segments disappear under lagging ones.
const (
	snapshotEvery = 10 * time.Second
	snapshotsKept = 2
)

// keepHouse makes snapshots and cleans up until ctx ends. That may fail during a fault, but must not find damage.
func (r *round) keepHouse(ctx context.Context) {
	var covered uint64
	for n := 1; backoff.Sleep(ctx, snapshotEvery) == nil; n++ {
		var entries uint64
		for _, s := range r.all() {
			entries += s.auditor.Entries()
		}
		if entries == covered {
			continue
		}
		covered = entries
		restores := r.env.PutBacks.Load()
		_, err := r.snapshot(ctx, fmt.Sprintf("s%03d", n))
		if err == nil {
			err = r.cleanUp(ctx)
		}
		switch onBackup := restores%2 != 0 || r.env.PutBacks.Load() != restores; {
		case err == nil, ctx.Err() != nil:
		case isDamage(err) && !onBackup:
			r.env.Report("snapshot", "%v", err)
		default:
			r.log.Info("housekeeping failed", "err", err)
		}
	}
}

func isDamage(err error) bool {
	return slices.ContainsFunc([]error{
		snapshot.ErrDamaged, snapshot.ErrOtherHistory, snapshot.ErrNotRestorable, s3segments.ErrMissing, s3segments.ErrDamaged,
		wal.ErrCorrupt, wal.ErrChain, wal.ErrGap, wal.ErrEpoch,
	}, func(damage error) bool { return errors.Is(err, damage) })
}

func (r *round) repo() *snapshot.Repo {
	return snapshot.Open(r.admin.Store, Cluster, snapshot.Options{Keys: r.keys, Encrypt: r.keys != nil, MergeMemory: smallMerge})
}

func (r *round) heads() map[int]snapshot.Head {
	heads := map[int]snapshot.Head{}
	for _, s := range r.members() {
		heads[s.number] = s.Fence
	}
	return heads
}

// snapshot does what `redoubt snapshot create` does in a process of its own, for each shard. It returns their names.
func (r *round) snapshot(ctx context.Context, prefix string) (names []string, err error) {
	for _, s := range r.members() {
		name, source := fmt.Sprint(prefix, "-", s.number), snapshot.Source{Shard: s.number, Head: s.Fence}
		if r.cluster == nil {
			source.Slots = "0-16383"
		}
		if _, err := r.repo().Create(ctx, snapshot.CreateOptions{Name: name, Shards: []snapshot.Source{source}}); err != nil {
			return nil, err
		}
		names = append(names, name)
		r.result.snapshots++
		r.log.Info("made a snapshot", "name", name)
	}
	return names, nil
}

// cleanUp does what `redoubt snapshot gc` does.
func (r *round) cleanUp(ctx context.Context) error {
	plan, err := r.repo().PlanGC(ctx, snapshot.GCOptions{Keep: snapshotsKept, Heads: r.heads(), Grace: time.Minute})
	if err == nil && plan.Objects() > 0 {
		_, err = r.repo().RunGC(ctx, plan, nil)
	}
	return err
}

// smallMerge makes the snapshots of a simulation take several passes.
const smallMerge = 8 << 10
