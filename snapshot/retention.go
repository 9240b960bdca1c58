package snapshot

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
)

// DefaultRetention is for how long nodes keep the log unless they are told otherwise.
const DefaultRetention = 24 * time.Hour

const (
	// retainEvery is how far apart the snapshots are that stay along the log.
	retainEvery = 24 * time.Hour
	// retainSteps is in how many steps a log is given up that has reached Retention.MaxBytes.
	retainSteps = 4
)

// Retention says how far back a clean-up leaves every moment restorable. The zero value keeps
// nothing for that.
type Retention struct {
	For time.Duration
	// MaxBytes shortens that time where a shard's log and the snapshots along it would take more, with
	// room for the next snapshot and the log up to it. What GCOptions.Keep keeps stays anyhow. 0: no limit.
	MaxBytes int64
}

// retained is what a Retention keeps of a shard.
type retained struct {
	after     uint64 // the log stays behind this entry
	snapshots []candidate
}

// has reports whether a snapshot stays. r may be nil.
func (r *retained) has(m *Manifest) bool {
	return r != nil && slices.ContainsFunc(r.snapshots, func(c candidate) bool { return c.manifest == m })
}

// before tells whether a snapshot is of before the time that is kept, so that older ones are not
// needed. Two clocks must say so: a primary's that was behind must not make its log look old. A
// snapshot of an earlier moment is made for a restore and removed after it: nothing rests on it.
func (k Retention) before(now time.Time, c candidate) bool {
	horizon := now.Add(-k.For)
	return c.manifest.Moment.IsZero() && c.manifest.CreatedAt.Before(horizon) && c.shard.EntryTime.Before(horizon)
}

// retain decides what stays of a log that begins with entry begin: all behind the last snapshot of
// before the time that is kept, and the first snapshot of each day since. good are in the order of
// the log. segments matter for MaxBytes only.
func (k Retention) retain(now time.Time, good []candidate, begin uint64, segments []s3segments.SegmentInfo) retained {
	good = slices.DeleteFunc(slices.Clone(good), func(c candidate) bool { return !c.leadsInto(begin) })
	if k.For <= 0 || len(good) == 0 {
		return retained{after: math.MaxUint64}
	}
	first, fromStart := 0, begin == 1
	for i, c := range good {
		if k.before(now, c) {
			first, fromStart = i, false
		}
	}
	r := retained{snapshots: k.thin(good[first:], segments)}
	if !fromStart {
		r.after = r.snapshots[0].shard.Position.Seq
	}
	if k.MaxBytes > 0 {
		// The two newest snapshots, the next one, and the log that makes it due.
		r = r.within(k.MaxBytes-4*good[len(good)-1].shard.RDB.Size, segments)
	}
	return r
}

// thin picks the snapshots that stay, the first among them. Newer ones never change the choice.
func (k Retention) thin(good []candidate, segments []s3segments.SegmentInfo) []candidate {
	every := min(k.For, retainEvery)
	stay := []candidate{good[0]}
	for _, c := range good[1:] {
		last := stay[len(stay)-1]
		due := !c.manifest.AsOf().Truncate(every).Equal(last.manifest.AsOf().Truncate(every)) ||
			k.MaxBytes > 0 && bytesAfter(segments, last.shard.Position.Seq)-bytesAfter(segments, c.shard.Position.Seq) >= k.MaxBytes/retainSteps
		if due && c.manifest.Moment.IsZero() {
			stay = append(stay, c)
		}
	}
	return stay
}

// within gives up the oldest until the rest fits into so many bytes.
func (r retained) within(room int64, segments []s3segments.SegmentInfo) retained {
	for {
		size := bytesAfter(segments, r.after)
		for _, c := range r.snapshots {
			size += c.shard.RDB.Size
		}
		if size <= room {
			return r
		}
		if r.after == r.snapshots[0].shard.Position.Seq {
			r.snapshots = r.snapshots[1:]
		}
		if len(r.snapshots) == 0 {
			return retained{after: math.MaxUint64}
		}
		r.after = r.snapshots[0].shard.Position.Seq
	}
}

func bytesAfter(segments []s3segments.SegmentInfo, seq uint64) (n int64) {
	for _, s := range segments {
		if s.Last > seq {
			n += s.Size
		}
	}
	return n
}

// retained is Retention.retain of what object storage holds.
func (l *shardLog) retained(ctx context.Context, k Retention, good []Summary) (retained, error) {
	begin, err := l.begin(ctx)
	var segments []s3segments.SegmentInfo
	if err == nil && k.MaxBytes > 0 { // which bounds their number
		segments, err = l.segments.List(ctx)
	}
	return k.retain(l.repo.now(), partsOf(good, l.shard), begin, segments), err
}

// Retained names the snapshots that a retention needs, for who removes snapshots by rules of its
// own. It compares the sizes of their files and takes no key.
func (r *Repo) Retained(ctx context.Context, shard int, keep Retention) (names []string, err error) {
	if names, err = r.retainedNames(ctx, shard, keep); err != nil {
		return nil, fmt.Errorf("find the snapshots that shard %d retains: %w", shard, err)
	}
	return names, nil
}

func (r *Repo) retainedNames(ctx context.Context, shard int, keep Retention) (names []string, _ error) {
	listed, err := r.listFor(ctx, shard)
	if err != nil {
		return nil, err
	}
	var all []checked
	var good []Summary
	for _, s := range listed {
		c := checked{Summary: s, err: cmp.Or(s.Err, s.Damage)}
		if c.err == nil && !s.Manifest.Cut {
			if c.err, err = r.inspect(ctx, s.Manifest, true, nil); err != nil {
				return nil, err
			}
		}
		if all = append(all, c); c.err == nil {
			good = append(good, s)
		}
	}
	hoped, err := r.ifAllReturn(ctx, all, shard)
	if err != nil {
		return nil, err
	}
	for _, usable := range [][]Summary{good, hoped} {
		if len(usable) == 0 {
			continue
		}
		kept, err := r.shardLog(shard, nil).retained(ctx, keep, usable)
		if err != nil {
			return nil, err
		}
		for _, c := range kept.snapshots {
			if !slices.Contains(names, c.manifest.Name) {
				names = append(names, c.manifest.Name)
			}
		}
	}
	return names, nil
}
