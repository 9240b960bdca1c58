package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/base/moment"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/snapshot"
)

// cuts are the shards at the restore point and at the plan's position. In each, every slot has exactly one owner.
type cuts struct{ then, now []snapshot.CutShard }

func pointsOf(cut []snapshot.CutShard) (ps Points) {
	for i := range cut {
		ps = append(ps, cut[i].CutPoint)
	}
	return ps
}

func (r *Restorer) cut(ctx context.Context, q snapshot.CutQuery, progress Progress) ([]snapshot.CutShard, error) {
	progress("finding the owners of the slots", 0, 0)
	logs := snapshot.Cluster{Cut: r.etcd.Cut, Head: func(shard int) snapshot.Head { return r.cluster.Shard(shard).Fence() }}
	return r.snapshots.LocateCut(ctx, logs, q, progress.searching)
}

// cutsOf returns the cuts that a basis names.
func (r *Restorer) cutsOf(ctx context.Context, b Basis, progress Progress) (c cuts, err error) {
	if !b.Sharded() {
		whole := func(seq uint64, units int) []snapshot.CutShard {
			return []snapshot.CutShard{{CutPoint: Point{Shard: r.shard, Seq: seq, Units: units}, Slots: slot.All(), Ownership: migration.Initial(r.shard, slot.All())}}
		}
		return cuts{whole(b.Seq, b.Units), whole(b.Position, 0)}, nil
	}
	if c.then, err = r.cut(ctx, snapshot.CutQuery{Exact: b.Cut}, progress); err == nil {
		c.now, err = r.cut(ctx, snapshot.CutQuery{Exact: b.Positions()}, progress)
	}
	if errors.Is(err, snapshot.ErrInconsistent) {
		err = errNoBasis
	}
	return c, err
}

// locateCuts fills in the position and the restore point of a basis, in a sharded cluster.
func (r *Restorer) locateCuts(ctx context.Context, b *Basis, progress Progress) (c cuts, notes []string, err error) {
	if c.now, err = r.cut(ctx, snapshot.CutQuery{}, progress); err != nil {
		return c, nil, err
	}
	q := snapshot.CutQuery{Limits: map[int]Point{}}
	for _, at := range pointsOf(c.now) {
		b.Shards, q.Limits[at.Shard] = append(b.Shards, ShardPlan{Shard: at.Shard, Position: at.Seq}), at
	}
	switch req := b.Request; {
	case req.BeforeFlush:
		c.then, notes, err = r.cutBeforeFlush(ctx, b, q, progress)
	case req.At.IsZero():
		c.then, err = r.cutAtEntries(ctx, b, q, progress)
	default:
		q.At, b.Time = req.At, req.At.UTC()
		c.then, err = r.cut(ctx, q, progress)
	}
	b.Cut = pointsOf(c.then)
	return c, append(notes, c.notes()...), err
}

func (c cuts) notes() (notes []string) {
	for i := range c.then {
		if s := &c.then[i]; s.Stepped {
			notes = append(notes, fmt.Sprintf("the timestamps of shard %d go backwards across that time. Its log is read up to entry %d so that no write is missing.", s.Shard, s.Seq))
		}
	}
	if slices.ContainsFunc(c.now, func(s snapshot.CutShard) bool { return s.Ownership.Undecided() }) {
		notes = append(notes, "a resharding is in progress. The plan is refused if one of its shards is moving slots, or if its keys have moved by then.")
	}
	return notes
}

// through returns the time at which to cut the logs so that they include the entries with a timestamp.
func through(stamp time.Time) time.Time { return earlier(stamp.Add(time.Millisecond), time.Now()) }

// tails returns the end of every shard's log, including removed shards. It is the limit for those that have one.
func (r *Restorer) tails(ctx context.Context, limits map[int]Point) (tails []logEnd, _ error) {
	t, err := r.etcd.Topology(ctx)
	if t == nil {
		return nil, cmp.Or(err, etcdfence.ErrNotInitialized)
	}
	for _, entry := range t.Shards {
		var st etcdfence.State
		log, err := r.pastLog(ctx, entry.Number)
		if at, has := limits[entry.Number]; has {
			st.Tail = at.Seq
		} else if err == nil {
			st, err = log.State(ctx)
		}
		if err != nil {
			return nil, ofShard(true, entry.Number, err)
		}
		tails = append(tails, logEnd{log, st.Tail})
	}
	return tails, nil
}

// cutAtEntries cuts the shards that the request names at their entries, and any others at the time when that state ended.
func (r *Restorer) cutAtEntries(ctx context.Context, b *Basis, q snapshot.CutQuery, progress Progress) ([]snapshot.CutShard, error) {
	req := b.Request
	if q.Exact = req.AtShards; req.AtSeq != 0 { // from before the cluster was sharded
		q.Exact = Points{{Seq: req.AtSeq, Units: req.AtUnits}}
	}
	tails, err := r.tails(ctx, q.Limits)
	if err != nil {
		return nil, err
	}
	b.Time = b.Planned
	for _, at := range q.Exact {
		i := slices.IndexFunc(tails, func(tail logEnd) bool { return tail.shard == at.Shard })
		if i < 0 {
			return nil, fmt.Errorf("%w: the cluster has no log of shard %d", ErrRequest, at.Shard)
		}
		if last := tails[i].last; at.Seq > last || at.Seq == last && at.Units > 0 {
			return nil, fmt.Errorf("%w: the log of shard %d ends at entry %d", snapshot.ErrOutOfReach, at.Shard, last)
		}
		end, err := tails[i].endOf(ctx, at.Seq, tails[i].last)
		if err != nil {
			return nil, ofShard(true, at.Shard, err)
		}
		b.Time = earlier(b.Time, cmp.Or(end, b.Planned))
	}
	cut, err := r.cut(ctx, q, progress)
	if !errors.Is(err, snapshot.ErrInconsistent) {
		return cut, err
	}
	if req.AtSeq != 0 {
		return nil, fmt.Errorf("%w: the cluster is sharded, and each shard numbers its own entries: specify SHARD:ENTRY, as `redoubt history` shows it", ErrRequest)
	}
	q.At = through(b.Time)
	if cut, err = r.cut(ctx, q, progress); len(q.Exact) > 1 && err != nil {
		err = fmt.Errorf("the entries are not one moment of the cluster: %w", err)
	}
	return cut, err
}

// cutBeforeFlush cuts all shards just before the first of the flushes with which a client has emptied the cluster.
func (r *Restorer) cutBeforeFlush(ctx context.Context, b *Basis, q snapshot.CutQuery, progress Progress) (cut []snapshot.CutShard, notes []string, _ error) {
	tails, err := r.tails(ctx, q.Limits)
	if err != nil {
		return nil, nil, err
	}
	flushes, err := lastFlushes(ctx, tails, b, progress)
	if err != nil {
		return nil, nil, err
	}
	var each Points
	var shards []int
	for _, f := range flushes {
		each, shards, q.Limits[f.before.Shard] = append(each, f.before), append(shards, f.before.Shard), f.before
	}
	b.Time = flushes[0].time
	q.Exact, q.At = each[:1], through(b.Time)
	if cut, err = r.cut(ctx, q, progress); err != nil {
		return nil, nil, err
	}
	reached := pointsOf(cut)
	if slices.ContainsFunc(reached, func(p Point) bool { return !slices.Contains(shards, p.Shard) }) {
		slices.Sort(shards)
		notes = append(notes, fmt.Sprintf("that flush emptied only the shards %v, and the plan covers all shards. To undo an earlier flush too, use --at.", shards))
	}
	if slices.ContainsFunc(reached, func(p Point) bool { return slices.Contains(shards, p.Shard) && p != q.Limits[p.Shard] }) {
		notes = append(notes, fmt.Sprintf("the last shard was flushed at %s, and writes between the flushes are not restored. To restore each shard to just before its own flush, use --at-seq %v.",
			moment.Format(flushes[len(flushes)-1].time), each))
	}
	return cut, notes, nil
}
