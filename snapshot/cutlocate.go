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
	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/wal"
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
	fixed := map[int]CutPoint{}
	for _, at := range q.Exact {
		if fixed[at.Shard] = at; now.Topology.Shard(at.Shard) == nil {
			return nil, fmt.Errorf("%w: the cluster has never had shard %d", ErrOutOfReach, at.Shard)
		}
	}
	exactOnly := len(q.Exact) > 0 && q.At.IsZero()
	parts, absent := map[int]*cutPart{}, map[int]error{}
	for _, entry := range now.Topology.Shards {
		n, removed, locate := entry.Number, entry.State == etcdfence.Removed, r.locatePart
		if removed {
			locate = r.locateRemoved
		}
		src := Source{Shard: n, Head: c.Head(n)}
		var part *cutPart
		at, exact := fixed[n]
		switch {
		case exact:
			part, err = r.partAt(ctx, src, entry.Initial, at)
		case exactOnly, q.At.IsZero() && removed:
			continue
		default:
			part, err = locate(ctx, src, entry.Initial, now, q.At, p)
			if limit, has := q.Limits[n]; has && err == nil && part.target.upTo > limit.Seq {
				fixed[n] = limit
				part, err = r.partAt(ctx, src, entry.Initial, limit)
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
	owners, err := settleOwners(ctx, now.Topology.InitialMap(), parts, absent, !exactOnly)
	if err != nil {
		return nil, err
	}
	return cutShards(parts, owners, fixed, q.Limits)
}

// cutShards describes settled parts. Error: errPastLimit.
func cutShards(parts map[int]*cutPart, owners map[int]slot.Set, fixed, limits map[int]CutPoint) (cut []CutShard, _ error) {
	for _, n := range slices.Sorted(maps.Keys(parts)) {
		o := parts[n].ownership
		limit, has := fixed[n]
		if !has {
			limit, has = limits[n]
		}
		if has && o.pos.Seq > limit.Seq {
			return nil, fmt.Errorf("%w: shard %d at entry %d: %w", ErrInconsistent, n, limit.Seq, errPastLimit)
		}
		if slots, owns := owners[n]; owns || o.state.Has(migration.Released) {
			cut = append(cut, CutShard{CutPoint{n, o.pos.Seq, fixed[n].Units}, slots, o.state, parts[n].target.note != ""})
		}
	}
	return cut, nil
}

// PastHead returns head if etcd has the shard. A removed shard's etcd may be lost, and its log then ends where
// object storage says, even after a clean-up.
func (r *Repo) PastHead(ctx context.Context, shard int, head Head) (Head, error) {
	head, err := r.headOrStored(ctx, shard, head)
	if _, stored := head.(*storedHead); err != nil || !stored {
		return head, err
	}
	t, err := r.Tombstone(ctx, shard)
	if t != nil {
		end := Recovered{Position: t.Position}
		head = &storedHead{Initialized: true, Sealed: end.Sealed(t.Time), Tail: t.Position.Seq}
	}
	return head, err
}

// partAt finds a shard's ownership at a point.
func (r *Repo) partAt(ctx context.Context, src Source, initial slot.Set, at CutPoint) (_ *cutPart, err error) {
	if src.Head, err = r.PastHead(ctx, src.Shard, src.Head); err != nil {
		return nil, err
	}
	l := r.shardLog(src.Shard, src.Head)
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
	return part, r.ExplainGap(ctx, src, at.Seq, err)
}

// peek takes in the first units of the next entry, and leaves the position as it is.
func (o *ownershipReader) peek(ctx context.Context, units int) error {
	_, err := o.log.Read(ctx, o.pos, o.pos.Seq+1, func(e *wal.Entry, _ logread.Place) error {
		if e.Kind != wal.KindEffects {
			return nil
		}
		return wal.EachUnit(e.Payload, func(effects []wal.Effect) error {
			for i := 0; units > 0 && i < len(effects); i++ {
				if state := command.LoggedOwnership(effects[i].Args); state != nil {
					o.state = state
				}
			}
			units--
			return nil
		})
	})
	return err
}
