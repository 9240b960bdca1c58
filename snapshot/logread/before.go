package logread

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// maxSkew is how far a primary's clock is taken to be ahead of the object store's at most. S3 refuses the requests
// of one that is further off.
const maxSkew = 15 * time.Minute

// storedBefore tells that the store's own clock puts all of a segment before t.
func (p part) storedBefore(t time.Time) bool {
	return !p.LastModified.IsZero() && p.LastModified.Add(maxSkew).Before(t)
}

// Stamp is an entry and the time that its primary gave it.
type Stamp struct {
	Seq  uint64
	Time time.Time
}

// Cut is where a moment lies in the log.
type Cut struct {
	// Last is the last entry stamped before the moment: the log up to it lacks nothing that was acknowledged by then.
	// When none that is kept is, it is the entry before the oldest, without a Time.
	Last Stamp
	// Next is the first entry stamped at the moment or later; zero: there is none.
	Next Stamp
	// Choices are the entries stamped before the moment whose successor is not, in order. Last is the last of them.
	Choices []Stamp
}

// Stepped tells that a clock went back over the moment, so that the log up to Last has entries stamped after it.
func (c Cut) Stepped() bool { return c.Next.Seq != 0 && c.Next.Seq < c.Last.Seq }

// run is consecutive entries on one side of a moment.
type run struct {
	before      bool
	first, last Stamp
}

// runs are in the order of the log, on alternating sides.
type runs []run

func (rs *runs) add(r run) {
	if n := len(*rs); n > 0 && (*rs)[n-1].before == r.before {
		(*rs)[n-1].last = r.last
		return
	}
	*rs = append(*rs, r)
}

// around adds entries by their side of t.
func (rs *runs) around(t time.Time) Func {
	return func(e *wal.Entry, _ Place) error {
		s := stamp(e.Seq, e.Time)
		rs.add(run{s.Time.Before(t), s, s})
		return nil
	}
}

func stamp(seq uint64, ms int64) Stamp { return Stamp{seq, time.UnixMilli(ms).UTC()} }

// cut judges the runs of a log from entry first on.
func (rs runs) cut(first uint64) Cut {
	c := Cut{Last: Stamp{Seq: first - 1}}
	for _, r := range rs {
		if r.before {
			c.Last, c.Choices = r.last, append(c.Choices, r.last)
		} else if c.Next.Seq == 0 {
			c.Next = r.first
		}
	}
	return c
}

// errFarEnough ends the way back through the segments.
var errFarEnough = errors.New("far enough")

// Before finds a moment in the log; it needs no key. Stamps go back when a clock is set or another primary takes over,
// so nothing is bisected: every segment is asked for its stamps, from the newest back to one that both its stamps and
// the store's clock put before t. progress, which may be nil, is told how many have been, and of about how many.
func (l *Log) Before(ctx context.Context, t time.Time, progress func(done, total int)) (Cut, error) {
	k, err := l.Kept(ctx)
	if err != nil {
		return Cut{}, err
	}
	var head runs
	if _, err := l.read(ctx, k.Sealed, k.Tail, head.around(t)); err != nil {
		return Cut{}, err
	}
	parts := k.parts()
	slices.Reverse(parts)
	total := slices.IndexFunc(parts, func(p part) bool { return p.storedBefore(t) }) + 1
	if total == 0 {
		total = len(parts)
	}
	found, first := []runs{head}, k.Sealed.Seq+1
	budget := semaphore.NewWeighted(bytesAhead)
	err = inOrder(ctx, parts, small, func(ctx context.Context, p part) (runs, error) {
		return l.runsOf(ctx, p, t, budget)
	}, func(p part, rs runs) error {
		if progress != nil {
			progress(len(found), max(total, len(found)))
		}
		found, first = append(found, rs), p.from
		if len(rs) == 1 && rs[0].before && p.storedBefore(t) {
			return errFarEnough
		}
		return nil
	})
	// A segment that was cleaned up since it was listed is where the kept log begins now.
	if err != nil && !errors.Is(err, errFarEnough) && !errors.Is(err, s3segments.ErrNotFound) {
		return Cut{}, err
	}
	var all runs
	for _, rs := range slices.Backward(found) {
		for _, r := range rs {
			all.add(r)
		}
	}
	return all.cut(first), nil
}

// smallSegment is the size up to which fetching a segment costs no more than asking about it.
const smallSegment = 16 << 10

// runsOf reads a segment only if its metadata does not put it on one side of t.
func (l *Log) runsOf(ctx context.Context, p part, t time.Time, budget *semaphore.Weighted) (runs, error) {
	if p.Size > smallSegment && p.from == p.First && p.to == p.Last {
		s, known, err := l.Segments.Stamps(ctx, p.SegmentInfo)
		if err != nil {
			return nil, err
		}
		if before := time.UnixMilli(s.Latest).Before(t); known && before == time.UnixMilli(s.Earliest).Before(t) {
			return runs{{before, stamp(p.First, s.First), stamp(p.Last, s.Last)}}, nil
		}
	}
	if err := budget.Acquire(ctx, whole(p)); err != nil {
		return nil, err
	}
	defer budget.Release(whole(p))
	r, err := l.fetch(ctx, p.SegmentInfo)
	if err != nil {
		return nil, err
	}
	var rs runs
	err = p.each(r, rs.around(t))
	return rs, err
}
