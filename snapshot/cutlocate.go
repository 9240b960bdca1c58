package snapshot

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/internal/text/moment"
)

// CutPoint is the place in a shard's log after entry Seq and the first Units units of the next one. Its JSON form is stored.
type CutPoint struct {
	Shard int    `json:"shard"`
	Seq   uint64 `json:"seq"`
	Units int    `json:"units,omitempty"`
}

// CutQuery describes a cut. The zero value is the present one.
type CutQuery struct {
	// Exact fixes the points of some shards. Without At, those shards must own all slots there.
	Exact []CutPoint
	// At cuts the other shards' logs by their timestamps.
	At time.Time
	// Limits are points that those other shards must not pass, by shard.
	Limits map[int]CutPoint
}

// CutShard is a shard in a cut.
type CutShard struct {
	CutPoint
	Slots     slot.Set         // for which the shard's keys count
	Ownership *migration.State // at the point
	Stepped   bool             // its timestamps go backwards across CutQuery.At
}

// maxCutShift bounds how far LocateCut moves CutQuery.At back, and so the clock skew that it tolerates.
const maxCutShift = time.Minute

// LocateCut finds a cut as CreateCut does, and loads no keys. It returns, in order, the shards that own slots or
// have just released some. Their points, as CutQuery.Exact, give the same cut again. If a move would take a shard
// past its exact point or its limit, the others are cut earlier than q.At.
//
// Errors: ErrOutOfReach, ErrInconsistent, *HistoryError.
func (r *Repo) LocateCut(ctx context.Context, c Cluster, q CutQuery, progress func(Progress)) ([]CutShard, error) {
	p := newMeter(progress)
	for shift := time.Millisecond; ; shift *= 8 {
		cut, err := r.locateCut(ctx, c, q, p)
		if !errors.Is(err, errPastLimit) || shift > maxCutShift {
			return cut, err
		}
		q.At = q.At.Add(-shift)
	}
}

var errPastLimit = errors.New("another shard has taken a later step of a move")

func (r *Repo) locateCut(ctx context.Context, c Cluster, q CutQuery, p *meter) ([]CutShard, error) {
	now, err := c.Cut(ctx)
	if err != nil {
		return nil, err
	}
	if now.Topology == nil {
		return nil, fmt.Errorf("%w: the cluster is not sharded", ErrOutOfReach)
	}
	cut, err := cutLocator{repo: r, head: c.Head, now: now, meter: p}.locate(ctx, q, !q.exactOnly())
	if err != nil {
		return nil, err
	}
	return cut.shards(q.Limits)
}

func (q CutQuery) exactOnly() bool { return len(q.Exact) > 0 && q.At.IsZero() }

// cutLocator finds one moment in the logs of all shards, for snapshots, copies and restores.
type cutLocator struct {
	repo  *Repo
	head  func(shard int) Head
	now   *etcdfence.Cut
	meter *meter
}

// locatedCut is a cut in which every slot has one owner. Its maps are by shard.
type locatedCut struct {
	parts  map[int]*cutPart
	owners map[int]slot.Set
	fixed  map[int]CutPoint // the exact points, and the limits that were reached
}

// locate loads no keys. See settleOwners for extend.
func (c cutLocator) locate(ctx context.Context, q CutQuery, extend bool) (_ *locatedCut, err error) {
	topology, fixed := c.now.Topology, map[int]CutPoint{}
	for _, at := range q.Exact {
		if fixed[at.Shard] = at; topology.Shard(at.Shard) == nil {
			return nil, fmt.Errorf("%w: the cluster has never had shard %d", ErrOutOfReach, at.Shard)
		}
	}
	// A shard that has no log at the time matters only if it turns out to own a slot.
	parts, absent := map[int]*cutPart{}, map[int]error{}
	for _, entry := range topology.Shards {
		n, removed, locate := entry.Number, entry.State == etcdfence.Removed, c.locatePart
		if removed {
			locate = c.locateRemoved
		}
		src := Source{Shard: n, Head: c.head(n)}
		var part *cutPart
		at, exact := fixed[n]
		switch {
		case exact:
			part, err = c.partAt(ctx, src, entry.Initial, at)
		case q.exactOnly(), q.At.IsZero() && removed:
			continue
		default:
			part, err = locate(ctx, src, entry.Initial, q.At)
			if limit, has := q.Limits[n]; has && err == nil && part.target.upTo > limit.Seq {
				fixed[n] = limit
				part, err = c.partAt(ctx, src, entry.Initial, limit)
			}
		}
		if err == nil {
			parts[n] = part
			continue
		}
		absent[n] = fmt.Errorf("shard %d: %w", n, err)
		if exact || !removed && !errors.Is(err, ErrOutOfReach) && !errors.Is(err, etcdfence.ErrNotInitialized) {
			return nil, absent[n]
		}
	}
	owners, err := settleOwners(ctx, topology.InitialMap(), parts, absent, extend)
	if err != nil {
		return nil, err
	}
	return &locatedCut{parts, owners, fixed}, nil
}

// partAt finds a shard's ownership at a point.
func (c cutLocator) partAt(ctx context.Context, src Source, initial slot.Set, at CutPoint) (_ *cutPart, err error) {
	if src.Head, err = c.repo.PastHead(ctx, src.Shard, src.Head); err != nil {
		return nil, err
	}
	l := c.repo.shardLog(src.Shard, src.Head)
	state, err := l.entries().State(ctx)
	if err != nil {
		return nil, err
	}
	if at.Seq > state.Tail || at.Seq == state.Tail && at.Units > 0 {
		return nil, l.refuse(ctx, fmt.Errorf("%w: it ends at entry %d", ErrBeyondLog, state.Tail))
	}
	part := &cutPart{Source: src}
	if part.ownership, err = l.ownershipAt(ctx, initial, at.Seq); err == nil && at.Units > 0 {
		err = part.ownership.peek(ctx, at.Units)
	}
	return part, c.repo.ExplainGap(ctx, src, at.Seq, err)
}

// locatePart finds a shard's last entry in the present cut or before a time, and its ownership there.
func (c cutLocator) locatePart(ctx context.Context, src Source, initial slot.Set, at time.Time) (*cutPart, error) {
	tail, initialized := c.now.Tails[src.Shard]
	if at.IsZero() && !initialized {
		return nil, etcdfence.ErrNotInitialized
	}
	l := c.repo.shardLog(src.Shard, src.Head)
	t, err := c.repo.locate(ctx, src, point{at: at}, c.meter)
	if at.IsZero() {
		t.seq, t.upTo, t.past = tail, tail, true // the log has moved on since the cut
	} else if errors.Is(err, ErrOutOfReach) && initial.Empty() {
		// A shard that was added after the time is empty then, and a move may still extend the cut into its log.
		if begin, beginErr := l.begin(ctx); beginErr != nil || begin == 1 {
			t.upTo, err = 0, beginErr
		}
	}
	if err != nil {
		return nil, err
	}
	ownership, err := l.ownershipAt(ctx, initial, t.upTo)
	return &cutPart{Source: src, target: t, ownership: ownership}, l.explainGone(ctx, t, err)
}

// locateRemoved is locatePart of a removed shard, whose log or etcd may be gone.
func (c cutLocator) locateRemoved(ctx context.Context, src Source, initial slot.Set, at time.Time) (*cutPart, error) {
	t, err := c.repo.Tombstone(ctx, src.Shard)
	if t != nil {
		return nil, t.outOfReach()
	}
	if err == nil {
		src.Head, err = c.repo.headOrStored(ctx, src.Shard, src.Head)
	}
	if err != nil {
		return nil, err
	}
	return c.locatePart(ctx, src, initial, at)
}

func (t *Tombstone) outOfReach() error {
	return fmt.Errorf("%w: the shard was removed and its log was cleaned up. Choose a time after %s", ErrOutOfReach, moment.Format(t.Time))
}

// settleOwners decides the owner of every slot. With extend, a shard whose log lacks a step of a move that another one
// implies is read on to that step. That is so where a cut goes by clocks that differ.
func settleOwners(ctx context.Context, initial *slot.Map, parts map[int]*cutPart, absent map[int]error, extend bool) (map[int]slot.Set, error) {
	for {
		states := map[int]*migration.State{}
		for shard, part := range parts {
			states[shard] = part.ownership.state
		}
		owners, why := migration.Owners(initial, states)
		if why == nil {
			return owners, nil
		}
		var behind *migration.BehindError
		if errors.As(why, &behind) && absent[behind.Shard] != nil {
			return nil, absent[behind.Shard]
		}
		if extend && behind != nil && parts[behind.Shard] != nil {
			changed, err := parts[behind.Shard].ownership.next(ctx)
			if err != nil {
				return nil, fmt.Errorf("shard %d: %w", behind.Shard, err)
			}
			if changed {
				continue
			}
		}
		return nil, fmt.Errorf("%w: %w. If a shard was recovered, wait until it serves again and take a later moment", ErrInconsistent, why)
	}
}

// shards describes the cut. Error: errPastLimit.
func (c *locatedCut) shards(limits map[int]CutPoint) (cut []CutShard, _ error) {
	for _, n := range slices.Sorted(maps.Keys(c.parts)) {
		o := c.parts[n].ownership
		limit, has := c.fixed[n]
		if !has {
			limit, has = limits[n]
		}
		if has && o.pos.Seq > limit.Seq {
			return nil, fmt.Errorf("%w: shard %d at entry %d: %w", ErrInconsistent, n, limit.Seq, errPastLimit)
		}
		if slots, owns := c.owners[n]; owns || o.state.Has(migration.Released) {
			cut = append(cut, CutShard{CutPoint{n, o.pos.Seq, c.fixed[n].Units}, slots, o.state, c.parts[n].target.note != ""})
		}
	}
	return cut, nil
}
