package restore

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// flushGap is the longest pause between flushes of different shards that count as one flush of the cluster.
const flushGap = 10 * time.Second

// flush is a FLUSHALL or FLUSHDB. Earlier units of its entry belong to the state before it.
type flush struct {
	before Point
	time   time.Time
}

// lastRun returns, oldest first, the newest flush and those that lead up to it with pauses of at most flushGap.
func lastRun(flushes []flush) []flush {
	slices.SortStableFunc(flushes, func(a, b flush) int { return a.time.Compare(b.time) })
	first := max(len(flushes)-1, 0)
	for first > 0 && flushes[first].time.Sub(flushes[first-1].time) <= flushGap {
		first--
	}
	return flushes[first:]
}

// flushSearch is how far back one shard's log has been searched.
type flushSearch struct {
	log         shardLog
	first, next uint64    // the entries that are left
	reached     time.Time // of the last entry searched; zero at first
}

// lastFlushes returns the lastRun of the shards' last flushes. It searches all logs back to the same time, so that it
// does not read the whole log of a shard that was never flushed. Error: ErrNoFlush.
func lastFlushes(ctx context.Context, logs []logEnd, b *Basis, progress Progress) ([]flush, error) {
	var open []*flushSearch
	var done, total int64
	for _, log := range logs {
		kept, err := log.Log.Kept(ctx)
		if err != nil {
			return nil, ofShard(b.Sharded(), log.Number, err)
		}
		open, total = append(open, &flushSearch{log: log.shardLog, first: kept.First, next: log.last}), total+int64(log.last+1-kept.First)
	}
	searched := func() { done++; progress("searching for the last flush", done, total) }
	var found []flush
	for horizon := b.Planned.Add(-time.Minute); len(open) > 0; {
		for _, s := range open {
			f, err := s.backTo(ctx, horizon, b.Request.DBs, searched)
			if err != nil {
				return nil, ofShard(b.Sharded(), s.log.Number, err)
			}
			if f != nil {
				found = append(found, *f)
			}
		}
		open = slices.DeleteFunc(open, func(s *flushSearch) bool { return s.next < s.first })
		if len(found) == 0 {
			horizon = horizon.Add(-b.Planned.Sub(horizon))
		} else if needed := lastRun(found)[0].time.Add(-flushGap); needed.Before(horizon) {
			horizon = needed
		} else {
			break
		}
	}
	if len(found) == 0 {
		return nil, ErrNoFlush
	}
	return lastRun(found), nil
}

// errEnough ends a search of the log.
var errEnough = errors.New("enough was read")

// backTo continues the search until it has passed a time. A flush ends the search for good.
func (s *flushSearch) backTo(ctx context.Context, horizon time.Time, dbs []int, searched func()) (found *flush, _ error) {
	if !s.reached.IsZero() && s.reached.Before(horizon) {
		return nil, nil
	}
	var c logslice.Change
	err := s.log.Log.Backward(ctx, s.first, s.next, func(e *wal.Entry, _ logread.Place) error {
		searched()
		s.next, s.reached = e.Seq-1, time.UnixMilli(e.Time).UTC()
		err := logslice.Effects(e, func(unit int, f wal.Effect) error {
			err := c.Parse(f)
			if c.Flushes(dbs) {
				found, s.next = &flush{Point{Shard: s.log.Number, Seq: e.Seq - 1, Units: unit}, s.reached}, 0
			}
			return err
		})
		if err == nil && (found != nil || s.reached.Before(horizon)) {
			return errEnough
		}
		return err
	})
	if errors.Is(err, errEnough) {
		return found, nil
	}
	s.next = 0
	return nil, err
}
