package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/app/restore/past"
	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

func (b Basis) point() past.Point { return past.Point{Seq: b.Seq, Units: b.Units} }

// errFound ends a search of the log.
var errFound = errors.New("found")

// locate fills in the restore point of a basis.
func (r *Restorer) locate(ctx context.Context, b *Basis, progress Progress) (notes []string, err error) {
	if b.Request.BeforeFlush {
		return nil, r.locateFlush(ctx, b, progress)
	}
	seq, note, err := r.snapshots.Locate(ctx, r.source(), b.Request.At, b.Request.AtSeq, func(p snapshot.Progress) {
		progress("searching for the point in time", int64(p.Entries), int64(p.TotalEntries))
	})
	if err != nil {
		return nil, err
	}
	if note != "" {
		notes = append(notes, note)
	}
	b.Seq, b.Time = min(seq, b.Position), b.Request.At.UTC()
	if !b.Time.IsZero() {
		return notes, nil
	}
	if b.Units = b.Request.AtUnits; b.Units > 0 && b.Seq == b.Position {
		return nil, fmt.Errorf("%w: entry %d is the last one, so no units follow it", ErrRequest, b.Seq)
	}
	// The state after an entry lasts until the next one.
	b.Time = b.Planned
	err = r.log.Backward(ctx, b.Seq+1, min(b.Seq+1, b.Position), func(e *wal.Entry, _ logread.Place) error {
		b.Time = time.UnixMilli(e.Time).UTC()
		return nil
	})
	return notes, r.snapshots.ExplainGap(ctx, r.source(), b.Seq, err)
}

// locateFlush finds the unit of the last flush. Earlier units of its entry belong to the state before it.
func (r *Restorer) locateFlush(ctx context.Context, b *Basis, progress Progress) error {
	kept, err := r.log.Kept(ctx)
	if err != nil {
		return err
	}
	var c past.Change
	err = r.log.Backward(ctx, kept.First, b.Position, func(e *wal.Entry, _ logread.Place) error {
		progress("searching for the last flush", int64(b.Position-e.Seq), int64(b.Position+1-kept.First))
		err := past.Effects(e, func(unit int, f wal.Effect) error {
			err := c.Parse(f)
			if c.Flushes(b.Request.DBs) {
				b.Seq, b.Units, b.Time = e.Seq-1, unit, time.UnixMilli(e.Time).UTC()
			}
			return err
		})
		if err == nil && !b.Time.IsZero() {
			return errFound
		}
		return err
	})
	switch {
	case err == nil:
		return ErrNoFlush
	case errors.Is(err, errFound):
		return nil
	}
	return err
}
