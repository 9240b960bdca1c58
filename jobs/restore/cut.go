package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// cuts are the shards at the restore point and at the plan's position. In each, every slot has exactly one owner.
type cuts struct{ then, now []snapshot.CutShard }

func pointsOf(cut []snapshot.CutShard) (ps Points) {
	for i := range cut {
		ps = append(ps, cut[i].CutPoint)
	}
	return ps
}

// cutsOf returns the cuts that a basis names.
func (r *Restorer) cutsOf(ctx context.Context, b Basis, progress Progress) (c cuts, err error) {
	l := locator{r.cluster, clusterlog.Standalone(r.shard), progress}
	then, now := Points{{Shard: r.shard, Seq: b.Seq, Units: b.Units}}, Points{{Shard: r.shard, Seq: b.Position}}
	if b.Sharded() {
		then, now = b.Cut, b.Positions()
		if l.layout, err = r.cluster.Layout(ctx); !l.layout.Sharded() {
			return c, cmp.Or(err, fmt.Errorf("%w: the cluster is not sharded", snapshot.ErrOutOfReach))
		}
	}
	var from, to clusterlog.Cut
	if from, err = l.cut(ctx, snapshot.CutQuery{Exact: then}); err == nil {
		to, err = l.cut(ctx, snapshot.CutQuery{Exact: now})
	}
	if errors.Is(err, snapshot.ErrInconsistent) {
		err = errNoBasis
	}
	return cuts{from.Shards, to.Shards}, err
}

// locator turns a request into cuts.
type locator struct {
	cluster  *clusterlog.Cluster
	layout   clusterlog.Layout
	progress Progress
}

func (l locator) cut(ctx context.Context, q snapshot.CutQuery) (clusterlog.Cut, error) {
	if l.layout.Sharded() {
		l.progress("finding the owners of the slots", 0, 0)
	}
	return l.cluster.Locate(ctx, l.layout, q, l.progress.searching)
}

// locate fills in the position and the restore point of a basis. That of a standalone cluster names no shard, because
// older versions read it.
func (l locator) locate(ctx context.Context, b *Basis, primaries survey) (_ cuts, notes []string, _ error) {
	now, err := l.present(ctx, b, primaries)
	if err != nil {
		return cuts{}, nil, err
	}
	q := snapshot.CutQuery{Limits: map[int]Point{}}
	for _, at := range pointsOf(now.Shards) {
		q.Limits[at.Shard] = at
	}
	var then clusterlog.Cut
	switch req := b.Request; {
	case req.BeforeFlush:
		then, notes, err = l.cutBeforeFlush(ctx, b, q)
	case !req.At.IsZero():
		q.At, b.Time = req.At, req.At.UTC()
		then, err = l.cut(ctx, q)
	case l.layout.Sharded():
		then, err = l.cutAtEntries(ctx, b, q)
	default:
		then, err = l.cutAtEntry(ctx, b, now.Shards[0].Shard)
	}
	if err != nil {
		return cuts{}, nil, err
	}
	if points := pointsOf(then.Shards); l.layout.Sharded() {
		b.Cut = points
	} else {
		b.Seq, b.Units = points[0].Seq, points[0].Units
	}
	notes = append(notes, then.Notes...)
	if slices.ContainsFunc(now.Shards, func(s snapshot.CutShard) bool { return s.Ownership.Undecided() }) {
		notes = append(notes, "a resharding is in progress. The plan is refused if one of its shards is moving slots, or if its keys have moved by then.")
	}
	return cuts{then.Shards, now.Shards}, notes, nil
}

// present fills in the position of a basis. The answers of several primaries are not one moment, but that of one is.
func (l locator) present(ctx context.Context, b *Basis, primaries survey) (clusterlog.Cut, error) {
	if !l.layout.Sharded() {
		shard := l.layout.Members()[0]
		b.Position = primaries[shard].tail.seq
		return l.cut(ctx, snapshot.CutQuery{Exact: Points{{Shard: shard, Seq: b.Position}}})
	}
	now, err := l.cut(ctx, snapshot.CutQuery{})
	for _, at := range pointsOf(now.Shards) {
		b.Shards = append(b.Shards, ShardPlan{Shard: at.Shard, Position: at.Seq})
	}
	return now, err
}

// through returns the time at which to cut the logs so that they include the entries with a timestamp.
func through(stamp time.Time) time.Time { return earlier(stamp.Add(time.Millisecond), time.Now()) }

// tails returns the end of every shard's log, including removed shards. It is the limit for those that have one.
func (l locator) tails(ctx context.Context, limits map[int]Point) (tails []logEnd, err error) {
	layout := l.layout
	if layout.Sharded() { // a shard may have joined before the limits were read
		if layout, err = l.cluster.Layout(ctx); !layout.Sharded() {
			return nil, cmp.Or(err, etcdfence.ErrNotInitialized)
		}
	}
	for _, entry := range layout.Shards() {
		if at, has := limits[entry.Number]; has {
			tails = append(tails, logEnd{shardLog{l.cluster.Shard(at.Shard)}, at.Seq})
			continue
		}
		var st etcdfence.State
		shard, err := l.cluster.PastShard(ctx, entry.Number)
		if err == nil {
			st, err = shard.Log.State(ctx)
		}
		if err != nil {
			return nil, layout.ShardError(entry.Number, err)
		}
		tails = append(tails, logEnd{shardLog{shard}, st.Tail})
	}
	return tails, nil
}

// cutAtEntry cuts a standalone cluster at the entry that the request names.
func (l locator) cutAtEntry(ctx context.Context, b *Basis, shard int) (none clusterlog.Cut, _ error) {
	log, req := shardLog{l.cluster.Shard(shard)}, &b.Request
	if at := req.AtShards; len(at) > 0 {
		if len(at) > 1 || at[0].Shard != shard || at[0].Seq == 0 {
			return none, fmt.Errorf("%w: the cluster is not sharded, so specify a log entry without a shard", ErrRequest)
		}
		req.AtSeq, req.AtUnits, req.AtShards = at[0].Seq, at[0].Units, nil
	}
	if err := log.CheckEntry(ctx, req.AtSeq); err != nil {
		return none, err
	}
	at := Point{Shard: shard, Seq: min(req.AtSeq, b.Position), Units: req.AtUnits}
	if at.Units > 0 && at.Seq == b.Position {
		return none, fmt.Errorf("%w: entry %d is the last one, so no units follow it", ErrRequest, at.Seq)
	}
	end, err := log.endOf(ctx, at.Seq, b.Position)
	if err != nil {
		return none, err
	}
	b.Time = cmp.Or(end, b.Planned)
	return l.cut(ctx, snapshot.CutQuery{Exact: Points{at}})
}

// cutAtEntries cuts the shards that the request names at their entries, and any others at the time when that state ended.
func (l locator) cutAtEntries(ctx context.Context, b *Basis, q snapshot.CutQuery) (cut clusterlog.Cut, _ error) {
	req := b.Request
	if q.Exact = req.AtShards; req.AtSeq != 0 { // from before the cluster was sharded
		q.Exact = Points{{Seq: req.AtSeq, Units: req.AtUnits}}
	}
	tails, err := l.tails(ctx, q.Limits)
	if err != nil {
		return cut, err
	}
	b.Time = b.Planned
	for _, at := range q.Exact {
		i := slices.IndexFunc(tails, func(tail logEnd) bool { return tail.Number == at.Shard })
		if i < 0 {
			return cut, fmt.Errorf("%w: the cluster has no log of shard %d", ErrRequest, at.Shard)
		}
		if last := tails[i].last; at.Seq > last || at.Seq == last && at.Units > 0 {
			return cut, fmt.Errorf("%w: the log of shard %d ends at entry %d", snapshot.ErrOutOfReach, at.Shard, last)
		}
		end, err := tails[i].endOf(ctx, at.Seq, tails[i].last)
		if err != nil {
			return cut, l.layout.ShardError(at.Shard, err)
		}
		b.Time = earlier(b.Time, cmp.Or(end, b.Planned))
	}
	cut, err = l.cut(ctx, q)
	if !errors.Is(err, snapshot.ErrInconsistent) {
		return cut, err
	}
	if req.AtSeq != 0 {
		return cut, fmt.Errorf("%w: the cluster is sharded, and each shard numbers its own entries: specify SHARD:ENTRY, as `redoubt history` shows it", ErrRequest)
	}
	q.At = through(b.Time)
	if cut, err = l.cut(ctx, q); len(q.Exact) > 1 && err != nil {
		err = fmt.Errorf("the entries are not one moment of the cluster: %w", err)
	}
	return cut, err
}

// cutBeforeFlush cuts all shards just before the first of the flushes with which a client has emptied the cluster.
func (l locator) cutBeforeFlush(ctx context.Context, b *Basis, q snapshot.CutQuery) (cut clusterlog.Cut, notes []string, _ error) {
	tails, err := l.tails(ctx, q.Limits)
	if err != nil {
		return cut, nil, err
	}
	flushes, err := lastFlushes(ctx, tails, b, l.progress)
	if err != nil {
		return cut, nil, err
	}
	var each Points
	var shards []int
	for _, f := range flushes {
		each, shards, q.Limits[f.before.Shard] = append(each, f.before), append(shards, f.before.Shard), f.before
	}
	b.Time = flushes[0].time
	q.Exact, q.At = each[:1], through(b.Time)
	if cut, err = l.cut(ctx, q); err != nil {
		return cut, nil, err
	}
	reached := pointsOf(cut.Shards)
	if slices.ContainsFunc(reached, func(p Point) bool { return !slices.Contains(shards, p.Shard) }) {
		slices.Sort(shards)
		notes = append(notes, fmt.Sprintf("that flush emptied only the shards %v, and the plan covers all shards. To undo an earlier flush too, use --at.", shards))
	}
	if slices.ContainsFunc(reached, func(p Point) bool { return slices.Contains(shards, p.Shard) && p != q.Limits[p.Shard] }) {
		notes = append(notes, fmt.Sprintf("the last shard was flushed at %s, and writes between the flushes are not restored. To restore each shard to just before its own flush, use --at-seq %v.",
			moment.Format(flushes[len(flushes)-1].time), each))
	}
	return cut, append(notes, earlierFlushNotes(ctx, tails, flushes, b)...), nil
}

func (p Progress) searching(at snapshot.Progress) {
	p("searching for the point in time", int64(at.Entries), int64(at.TotalEntries))
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
