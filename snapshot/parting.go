package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// Parting is how the log that object storage has and the log that etcd has part, after
// etcd was put back to an earlier state.
type Parting struct {
	Shard int
	State etcdfence.State // of the shard when it was compared
	// Stored is only of the history in object storage, Etcd only of the one that etcd
	// has gone on with. All else is common.
	Stored, Etcd Branch
	// Epochs is the highest epoch that was ever seen or given.
	Epochs int64
}

// Branch is what belongs to one of two histories alone.
type Branch struct {
	Segments  []s3segments.SegmentInfo
	Snapshots []Summary
	Head      bool // entries of etcd's head
}

// Empty tells whether a history has nothing of its own.
func (b *Branch) Empty() bool { return len(b.Segments)+len(b.Snapshots) == 0 && !b.Head }

// part is an object that holds entries, or stands at a place, of the log. A snapshot
// holds none: its first is after its last.
type part struct {
	first, last uint64
	at          func(ctx context.Context, seq uint64) (wal.Position, error)
	segment     *s3segments.SegmentInfo
	snapshot    *Summary
}

func (b *Branch) add(p part) {
	if p.segment != nil {
		b.Segments = append(b.Segments, *p.segment)
	} else {
		b.Snapshots = append(b.Snapshots, *p.snapshot)
	}
}

// Part finds out which objects are of which history. What is damaged counts as common
// and stays where it is. Nothing is changed.
func (r *Repo) Part(ctx context.Context, shard int, head Head) (*Parting, error) {
	p, err := r.parting(ctx, shard, head)
	if err != nil {
		return nil, fmt.Errorf("compare the histories of shard %d: %w", shard, err)
	}
	return p, nil
}

func (r *Repo) parting(ctx context.Context, shard int, head Head) (*Parting, error) {
	l := r.shardLog(shard, head)
	all, err := RequireReadable(r.List(ctx))
	if err != nil {
		return nil, err
	}
	infos, err := l.segments.List(ctx)
	if err != nil {
		return nil, err
	}
	spills, err := l.segments.ListSpills(ctx)
	if err != nil {
		return nil, err
	}
	p := &Parting{Shard: shard}
	if p.State, err = head.State(ctx); err != nil {
		return nil, err
	}
	if !p.State.Initialized {
		return nil, etcdfence.ErrNotInitialized
	}
	p.Epochs = p.State.Sealed.EpochBase + p.State.Revision
	for _, s := range spills {
		p.Epochs = max(p.Epochs, s.Epoch)
	}
	parts := l.parts(infos, all)
	for _, s := range infos {
		p.Epochs = max(p.Epochs, s.Epoch)
	}
	from, err := l.suspect(ctx, infos, all, p.State)
	if err != nil {
		return nil, err
	}
	path, err := l.segments.PathTo(ctx, infos, from, p.State.Sealed.Position())
	if err != nil {
		return nil, err
	}
	etcds := part{first: from, last: p.State.Tail, at: func(ctx context.Context, seq uint64) (wal.Position, error) {
		pos, known, err := l.position(ctx, path, p.State, seq)
		if err == nil && !known {
			err = errUnknown
		}
		return pos, err
	}}
	var common []part
	for _, o := range parts {
		if o.snapshot != nil {
			if own, err := o.snapshot.Manifest.Find(shard); err == nil {
				p.Epochs = max(p.Epochs, own.Position.Epoch)
			}
		}
		other, err := differ(ctx, o, etcds)
		if err != nil {
			return nil, err
		}
		if other || o.last > p.State.Tail {
			p.Stored.add(o)
			continue
		}
		common = append(common, o)
	}
	return p, p.split(ctx, l.parts(p.Stored.Segments, p.Stored.Snapshots), common, etcds)
}

// suspect is the first entry from which on there may be two histories. What is before
// need not be read.
func (l *shardLog) suspect(ctx context.Context, infos []s3segments.SegmentInfo, all []Summary, state etcdfence.State) (uint64, error) {
	from := state.Sealed.Seq + 1
	if shared := s3segments.FirstShared(infos); shared > 0 {
		from = min(from, shared)
	}
	for _, s := range l.parts(nil, all) {
		if s.last >= from || s.last == 0 {
			continue
		}
		claimed, err := s.at(ctx, s.last)
		if err != nil {
			return 0, err
		}
		pos, known, err := l.position(ctx, infos, state, s.last)
		if err != nil {
			return 0, err
		}
		if known && pos != claimed {
			from = min(from, s.last)
		}
	}
	return from, nil
}

// errUnknown: nothing tells what was at a place in the log.
var errUnknown = errors.New("snapshot: the log position is no longer known")

// split takes out of what is on etcd's log what is not on the stored history's.
func (p *Parting) split(ctx context.Context, stored, common []part, etcds part) error {
	slices.SortStableFunc(common, func(a, b part) int { return cmp.Compare(a.last, b.last) })
	parted := false
	for _, o := range common {
		for _, s := range stored {
			if parted {
				break // what follows on what is not common is not, either
			}
			var err error
			if parted, err = differ(ctx, o, s); err != nil {
				return err
			}
		}
		if parted {
			p.Etcd.add(o)
		}
	}
	hasHead := p.State.Tail > p.State.Sealed.Seq
	if parted || len(stored) == 0 || !hasHead {
		p.Etcd.Head = parted && hasHead
		return nil
	}
	// The head is common only when the stored history is known to hold its end.
	p.Etcd.Head = true
	for _, s := range stored {
		if s.first <= p.State.Tail+1 && p.State.Tail <= s.last {
			other, err := differ(ctx, s, etcds)
			if err != nil {
				return err
			}
			p.Etcd.Head = other
			return nil
		}
	}
	return nil
}

// parts are the segments and readable snapshots of a shard.
func (l *shardLog) parts(infos []s3segments.SegmentInfo, all []Summary) []part {
	var parts []part
	for _, s := range infos {
		parts = append(parts, part{first: s.First, last: s.Last, segment: &s, at: func(ctx context.Context, seq uint64) (wal.Position, error) {
			return l.segments.PositionAt(ctx, s, seq)
		}})
	}
	for _, s := range all {
		if s.Err != nil {
			continue
		}
		if own, err := s.Manifest.Find(l.shard); err == nil {
			pos := wal.Position(own.Position)
			parts = append(parts, part{first: pos.Seq + 1, last: pos.Seq, snapshot: &s, at: func(context.Context, uint64) (wal.Position, error) { return pos, nil }})
		}
	}
	return parts
}

// differ tells whether two parts say different things of the last place that both know.
// What cannot be read, or is not known any more, tells nothing.
func differ(ctx context.Context, a, b part) (bool, error) {
	seq := min(a.last, b.last)
	if seq+1 < max(a.first, b.first) {
		return false, nil
	}
	x, err := a.at(ctx, seq)
	if err == nil {
		var y wal.Position
		if y, err = b.at(ctx, seq); err == nil {
			return x != y, nil
		}
	}
	if errors.Is(err, errUnknown) || s3segments.MissingOrDamaged(err) {
		return false, nil
	}
	return false, err
}
