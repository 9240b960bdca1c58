package standby

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// EndLog is the last work of a primary whose region stops writing. Its term executes no more writes.
type EndLog struct {
	Modes   etcdfence.Modes
	Term    *etcdfence.Term
	Sealer  *s3segments.Sealer // the term's, which is running
	Tracker *Tracker
	Now     func() time.Time
	Apply   func(context.Context, *wal.Entry) error
}

// Due returns the ending that a term must complete instead of serving, given the shard's mode and tail. logged says
// that the tail is that entry already.
func Due(t *Tracker, m etcdfence.Mode, tail wal.Position) (end wal.Ending, logged, due bool) {
	last, ended := t.EndsAt(tail)
	switch {
	case m.Phase == etcdfence.Ending:
		end = wal.Ending{Successor: m.Successor, Generation: m.Generation}
		return end, ended && last == end, true
	case ended && m == etcdfence.Mode{}:
		// A recovery has lost the mode, and the successor may be writing. Any step of the pair overrides generation 1.
		return wal.Ending{Successor: last.Successor, Generation: 1}, true, true
	}
	return end, false, false
}

// Run logs the entry that names the successor, seals the head and records the end, if that is due in a mode. It gives up
// when the switchover is cancelled.
func (x EndLog) Run(ctx context.Context, m etcdfence.Mode) error {
	end, logged, due := Due(x.Tracker, m, x.Term.Tail())
	if !due {
		return nil
	}
	if !logged {
		e := x.Term.Tail().End(x.Term.Epoch(), x.Now().UnixMilli(), end)
		if err := x.Term.Append(ctx, e); err != nil {
			return err
		}
		if err := x.Apply(ctx, e); err != nil {
			return err
		}
		x.Sealer.Committed(e.Position(), x.Term.EntrySize(e.Seq))
	}
	if err := x.Tracker.While(ctx, func(now etcdfence.Mode) bool { return !now.After(m) }, x.Sealer.SealNow); err != nil {
		return err
	}
	return x.Modes.Ended(ctx, x.Term.Tail(), end)
}
