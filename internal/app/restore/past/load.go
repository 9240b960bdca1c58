package past

import (
	"context"
	"errors"
	"slices"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/storage/clusterlog"
	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/internal/storage/logslice"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// Point is the place in a log after entry Seq and the first Units units of the next entry.
type Point struct {
	Seq   uint64
	Units int
}

// Includes reports whether a unit comes before the point.
func (p Point) Includes(seq uint64, unit int) bool {
	return seq <= p.Seq || seq == p.Seq+1 && unit < p.Units
}

// last is the last entry of which the point includes anything.
func (p Point) last() uint64 { return p.Seq + uint64(min(p.Units, 1)) }

// Source is where a shard's history is read from.
type Source struct {
	clusterlog.Shard
	Kept slot.Set // migration.State.Kept at the point that is loaded
	// Progress is told what is being done, and how much of it. It is called one call at a time.
	Progress func(doing string, done, total int64)
}

// Load returns a keyspace that has the state of the wanted keys at a point, expired, hidden or not. Its other keys are
// meaningless. The caller closes it. A damaged snapshot is passed over for the one before.
//
// Errors: those of logread.Log.Read and snapshot.Base.Select, command.ErrBadEffect.
func (s Source) Load(ctx context.Context, at Point, wanted *logslice.Set) (*keyspace.Keyspace, error) {
	return s.LoadPart(ctx, at.Seq, keyspace.Config{}, func(ks *keyspace.Keyspace, base *snapshot.Base) error { return s.loadFrom(ctx, ks, base, at, wanted) })
}

// errSettled ends the walk backward: nothing earlier matters.
var errSettled = errors.New("no key is needed")

func (s Source) loadFrom(ctx context.Context, ks *keyspace.Keyspace, base *snapshot.Base, at Point, wanted *logslice.Set) error {
	if wanted.Empty() {
		return nil
	}
	var from wal.Position
	if base != nil {
		from = base.Position()
	}
	sl, last := logslice.New(wanted, s.Kept), at.last()
	var effects []wal.Effect
	var args [][]byte
	settled := uint64(0)
	err := s.Log.Backward(ctx, from.Seq+1, last, func(e *wal.Entry, _ logread.Place) error {
		s.Progress("tracing the keys through the log", int64(last-e.Seq), int64(last-from.Seq))
		effects, args = effects[:0], args[:0]
		err := logslice.Effects(e, func(unit int, f wal.Effect) error {
			if at.Includes(e.Seq, unit) {
				args = append(args, f.Args...) // the list is reused for the next unit
				f.Args = args[len(args)-len(f.Args):]
				effects = append(effects, f)
			}
			return nil
		})
		for _, f := range slices.Backward(effects) {
			if err == nil {
				err = sl.Prepend(f)
			}
		}
		if err == nil && sl.Needed().Empty() {
			settled = e.Seq
			return errSettled
		}
		return err
	})
	switch {
	case errors.Is(err, errSettled):
		from, err = s.Log.Position(ctx, settled-1)
	case err == nil && base != nil:
		err = base.Select(ctx, ks, sl.Needed().Has, func(p snapshot.Progress) {
			s.Progress("scanning the snapshot", p.Bytes, p.TotalBytes)
		})
		ks.SetOwnership(nil) // it would hide the keys of a move
	}
	if err != nil {
		return err
	}
	replayer := command.NewReplayer(logslice.Table(), ks, nil)
	end, err := s.Log.Read(ctx, from, last, func(e *wal.Entry, _ logread.Place) error {
		s.Progress("replaying the log", int64(e.Seq-from.Seq), int64(last-from.Seq))
		return logslice.Effects(e, func(unit int, f wal.Effect) error {
			if !at.Includes(e.Seq, unit) {
				return nil
			}
			return sl.Apply(ks, replayer, f)
		})
	})
	if err == nil && (end.Seq != last || !sl.Done()) {
		err = logslice.ErrOtherLog
	}
	return err
}
