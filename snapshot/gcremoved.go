package snapshot

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/wal"
)

// removedAge is how long a removed shard's log is kept even without a retention. Change streams may still be reading
// it, and the other shards may not have sealed the end of its last move.
const removedAge = time.Hour

// RemovedShards returns the logs of a topology's removed shards, for GCOptions.Removed. t may be nil.
func RemovedShards(t *etcdfence.Topology, head func(shard int) Head) map[int]Head {
	heads := map[int]Head{}
	for n := range t.NextNumber() {
		if t.Shard(n) != nil && !t.Has(n) {
			heads[n] = head(n)
		}
	}
	return heads
}

// PlanRemoved is PlanGC for o.Removed alone. It needs no key and no snapshot of other shards.
func (r *Repo) PlanRemoved(ctx context.Context, o GCOptions) (*Plan, error) {
	p := &Plan{Format: PlanFormat, Cluster: r.cluster, CreatedAt: r.now().UTC(), Reason: "delete the logs of removed shards"}
	return p, r.planRemoved(ctx, p, o)
}

// planRemoved adds the removed shards whose logs have ended before the retention to a plan.
func (r *Repo) planRemoved(ctx context.Context, p *Plan, o GCOptions) error {
	before := p.CreatedAt.Add(-max(o.Retention.For, min(cmp.Or(o.Grace, DefaultGrace), removedAge)))
	for _, shard := range slices.Sorted(maps.Keys(o.Removed)) {
		t, err := r.Tombstone(ctx, shard)
		if err == nil && t == nil {
			if t, err = r.endOfLog(ctx, shard, o.Removed[shard]); err == nil && !t.Time.Before(before) {
				continue
			}
		}
		if err == nil {
			err = r.planDeletion(ctx, p, *t, o.LogOnly)
		}
		if err != nil {
			return fmt.Errorf("plan the clean-up of removed shard %d: %w", shard, err)
		}
	}
	p.limit()
	return nil
}

// endOfLog returns the tombstone that a removed shard would get.
func (r *Repo) endOfLog(ctx context.Context, shard int, head Head) (*Tombstone, error) {
	stored, err := r.headOrStored(ctx, shard, nil)
	if err != nil {
		return nil, err
	}
	t := &Tombstone{Shard: shard}
	extend := func(pos wal.Position, at time.Time) {
		if pos.Seq > t.Position.Seq {
			t.Position = Position(pos)
		}
		if at.After(t.Time) { // by the clocks of both object storage and the primary
			t.Time = at.UTC()
		}
	}
	for _, h := range []Head{stored, head} {
		state, err := h.State(ctx)
		if extend(state.Sealed.Position(), state.Sealed.Time); err == nil && state.Tail > state.Sealed.Seq {
			err = h.ReadHead(ctx, state.Tail, state.Tail, func(e *wal.Entry, _ int) error {
				extend(e.Position(), entryTime(e.Time+1))
				return nil
			})
		}
		if err != nil {
			return nil, err
		}
	}
	return t, nil
}

// planDeletion adds a removed shard's log and automatic snapshots to a plan. Its owner records stay, and so do its
// data keys, which open its files in snapshots of all shards.
func (r *Repo) planDeletion(ctx context.Context, p *Plan, t Tombstone, logOnly bool) error {
	had, why := p.Objects(), fmt.Sprintf("shard %d was removed, and the retention no longer needs it", t.Shard)
	for _, folder := range []string{bucketkeys.Segments(t.Shard), bucketkeys.Spills(t.Shard), bucketkeys.Rescue(t.Shard)} {
		objects, err := r.objects(ctx, folder)
		if err != nil {
			return err
		}
		for _, o := range objects {
			p.Delete = append(p.Delete, PlanObject{o.Key, o.Size, why})
		}
	}
	all, err := r.listIn(ctx, prefix+automaticOf(t.Shard), func(string) bool { return !logOnly })
	for _, c := range partsOf(all, t.Shard) {
		if c.manifest.Source == Automated {
			p.Remove = append(p.Remove, planned(c.manifest, why))
		}
	}
	if p.Objects() > had {
		p.Tombstones = append(p.Tombstones, t)
	}
	return err
}
