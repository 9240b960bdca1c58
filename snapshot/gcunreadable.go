package snapshot

import (
	"context"
	"math"
	"slices"

	"github.com/redoubtdb/redoubt/s3segments"
)

// An unreadable object may be lost, or may return. So a clean-up keeps what it would keep in either case.

// ifAllReturn returns the snapshots that would be good if the unreadable ones were, or nil if there are none of those.
func (r *Repo) ifAllReturn(ctx context.Context, all []checked, shard int) ([]Summary, error) {
	if !slices.ContainsFunc(all, func(c checked) bool { return isUnreadable(c.err) }) {
		return nil, nil
	}
	var hoped []Summary
	for _, c := range all {
		if c.err == nil || isUnreadable(c.err) {
			hoped = append(hoped, c.Summary)
		}
	}
	return r.withStandIns(ctx, hoped, shard)
}

// heldFor returns what a clean-up would keep of a shard for some snapshots.
func (l *shardLog) heldFor(ctx context.Context, o GCOptions, all []Summary) (*retained, error) {
	held, err := l.retained(ctx, o.Retention, all)
	if err != nil {
		return nil, err
	}
	parts := partsOf(all, l.shard)
	for _, c := range parts[max(0, len(parts)-o.Keep):] {
		held.after = min(held.after, c.shard.Position.Seq)
	}
	pin, err := pinned(ctx, l.shard, l.head, all)
	if pin != nil {
		held.after = min(held.after, pin.after)
	}
	return &held, err
}

// floor is the entry after which the log stays. r may be nil.
func (r *retained) floor() uint64 {
	if r == nil {
		return math.MaxUint64
	}
	return r.after
}

const whyRedundant = "its entries are in other segments"

// spareLastCopies takes a redundant segment out of a plan unless the segments that replace it are intact. Only a
// failover leaves such a segment, so there is little to read.
func (r *Repo) spareLastCopies(ctx context.Context, p *Plan, inv inventory) error {
	redundant, spared := map[string]bool{}, map[string]bool{}
	for _, o := range p.Delete {
		if o.Why == whyRedundant {
			redundant[o.Key] = true
		}
	}
	for _, shard := range inv.shards {
		for _, s := range shard.segments {
			if !redundant[s.Key] {
				continue
			}
			for _, other := range shard.segments {
				if other.Last < s.First || s.Last < other.First {
					continue
				}
				switch err := r.ShardObjects(shard.shard).CheckSegment(ctx, other); Classify(err) {
				case s3segments.FaultOutage:
					return err
				case s3segments.FaultUnreadable: // also s itself, which could not be compared with the others
					spared[s.Key] = true
				case s3segments.FaultDamaged:
					spared[s.Key] = spared[s.Key] || !redundant[other.Key]
				}
			}
		}
	}
	p.Delete = slices.DeleteFunc(p.Delete, func(o PlanObject) bool { return spared[o.Key] })
	return nil
}
