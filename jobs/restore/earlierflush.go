package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// The search for earlier flushes only produces a note, so it reads a short part of each log.
const (
	lookbackTime  = 10 * time.Minute
	lookbackBytes = 32 << 20
)

// earlierFlushNotes warns if other flushes came shortly before those that a plan undoes. The plan then lacks the keys
// that the first one has deleted.
func earlierFlushNotes(ctx context.Context, logs []logEnd, undone []flush, b *Basis) []string {
	var first *flush
	for _, f := range undone {
		i := slices.IndexFunc(logs, func(log logEnd) bool { return log.Number == f.before.Shard })
		found, err := logs[i].firstFlushBefore(ctx, f, b.Request.DBs)
		if err != nil {
			// The plan may not need this part of the log, so it must not fail because of it.
			return []string{fmt.Sprintf("could not look for earlier flushes: %v", ofShard(b.Sharded(), f.before.Shard, err))}
		}
		if found != nil && (first == nil || found.time.Before(first.time)) {
			first = found
		}
	}
	if first == nil {
		return nil
	}

	at := fmt.Sprint(first.before.Seq)
	if b.Sharded() {
		at = Points{first.before}.String()
	} else if first.before.Units > 0 {
		at += fmt.Sprint(" --at-units ", first.before.Units)
	}
	return []string{fmt.Sprintf("there was an earlier flush at %s, which this plan does not undo. To undo it, use --at-seq %s instead of --before-flush.",
		moment.Format(first.time), at)}
}

// firstFlushBefore returns the oldest flush within the lookback before another one, or nil.
func (l shardLog) firstFlushBefore(ctx context.Context, last flush, dbs []int) (first *flush, _ error) {
	kept, err := l.Log.Kept(ctx)
	if err != nil {
		return nil, err
	}

	var c logslice.Change
	read := 0
	err = l.Log.Backward(ctx, kept.First, last.before.Seq+1, func(e *wal.Entry, _ logread.Place) error {
		at := time.UnixMilli(e.Time).UTC()
		if read > lookbackBytes || last.time.Sub(at) > lookbackTime {
			return errEnough
		}
		read += len(e.Payload)

		// Entries come newest first, but the units of one entry come oldest first.
		inEntry := false
		return logslice.Effects(e, func(unit int, f wal.Effect) error {
			err := c.Parse(f)
			if err == nil && !inEntry && c.Flushes(dbs) && includes(last.before, e.Seq, unit) {
				first = &flush{Point{Shard: l.Number, Seq: e.Seq - 1, Units: unit}, at}
				inEntry = true
			}
			return err
		})
	})
	if errors.Is(err, errEnough) {
		return first, nil
	}
	return first, err
}
