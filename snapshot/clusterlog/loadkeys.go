package clusterlog

import (
	"context"
	"errors"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// ErrOverLimit says that LoadKeys would need more memory than it was given.
var ErrOverLimit = errors.New("the keys exceed the memory limit")

// errSettled ends the walk backward: nothing earlier matters.
var errSettled = errors.New("no key is needed")

// Keys is the result of LoadKeys.
type Keys struct {
	// Keyspace has the wanted keys, expired, hidden or not. Its other keys are meaningless. The caller closes it.
	Keyspace *keyspace.Keyspace
	// Ownership is the shard's, or nil. It is known only if keys were wanted by a predicate.
	Ownership *migration.State
}

// LoadKeys rebuilds some keys as they were at a position, without temporary files. It holds only them and the keys
// that they were computed from. It reads the log since the last snapshot twice and that snapshot once, unless
// recent entries have replaced every wanted key. It gives up when it has more than limit bytes.
//
// Errors: ErrOverLimit, logslice.ErrOtherLog, command.ErrBadEffect, those of logread.Log.Read and snapshot.Base.Select.
func (s Shard) LoadKeys(ctx context.Context, at wal.Position, wanted *logslice.Set, limit int64) (keys Keys, err error) {
	keys.Keyspace, err = s.LoadPart(ctx, at.Seq, keyspace.Config{}, func(ks *keyspace.Keyspace, base *snapshot.Base) error {
		l := &keyLoader{log: s.Log, ks: ks, slice: logslice.New(wanted, slot.All()), limit: limit}
		err := l.load(ctx, base, at)
		keys.Ownership = l.ownership
		return err
	})
	return keys, err
}

// Select is snapshot.Reader.Select, for keys that are too many for LoadKeys.
func (s Shard) Select(ctx context.Context, upTo uint64, o snapshot.SelectOptions) (*snapshot.Selection, error) {
	return s.reader().Select(ctx, upTo, o)
}

// keyLoader is one attempt of LoadKeys.
//
// Which slots a flush spares depends on entries before it, which the walk backward has not seen. So the slice is told
// that every flush spares all, and the replay flushes by itself.
type keyLoader struct {
	log       *logread.Log
	ks        *keyspace.Keyspace
	slice     *logslice.Slice
	limit     int64
	ownership *migration.State // as far as the log was replayed
}

func (l *keyLoader) load(ctx context.Context, base *snapshot.Base, at wal.Position) error {
	var from wal.Position
	if base != nil {
		from = base.Position()
	}

	settled, err := l.trace(ctx, from.Seq+1, at.Seq)
	switch {
	case err != nil:
	case settled > 0:
		from, err = l.log.Position(ctx, settled-1)
	case base != nil:
		err = l.selectFrom(ctx, base)
	}
	if err != nil {
		return err
	}
	return l.replay(ctx, from, at)
}

// trace gives the slice the entries from last down to first. It returns the entry before which no key matters, or 0.
func (l *keyLoader) trace(ctx context.Context, first, last uint64) (settled uint64, _ error) {
	var effects []wal.Effect
	var args [][]byte
	var change logslice.Change
	flushed := false
	err := l.log.Backward(ctx, first, last, func(e *wal.Entry, _ logread.Place) error {
		effects, args = effects[:0], args[:0]
		err := logslice.Effects(e, func(_ int, f wal.Effect) error {
			args = append(args, f.Args...) // the list is reused for the next unit
			f.Args = args[len(args)-len(f.Args):]
			effects = append(effects, f)
			return nil
		})
		if err != nil {
			return err
		}

		for _, f := range slices.Backward(effects) {
			if isFlush(&change, f) {
				l.slice.Kept, flushed = slot.All(), true
			}
			if err := l.slice.Prepend(f); err != nil {
				return err
			}
		}
		switch needed := l.slice.Needed(); {
		case needed.Size() > l.limit:
			return ErrOverLimit
		case needed.Empty() && !flushed: // a flush needs the ownership, which only the snapshot may have
			settled = e.Seq
			return errSettled
		}
		return nil
	})
	if errors.Is(err, errSettled) {
		return settled, nil
	}
	return 0, err
}

// isFlush reports whether an effect is a flush, and then leaves its change in c.
func isFlush(c *logslice.Change, f wal.Effect) bool {
	return command.ChangesDatabases(f.Args) && c.Parse(f) == nil && c.Flushes(nil)
}

// selectFrom loads what the slice needs of a snapshot.
func (l *keyLoader) selectFrom(ctx context.Context, base *snapshot.Base) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	needed, over := l.slice.Needed(), false
	err := base.Select(ctx, l.ks, func(db int, key []byte) bool {
		if over || !needed.Has(db, key) {
			return false
		}
		if over = l.ks.MemoryUsed() > l.limit; over {
			stop()
		}
		return !over
	}, nil)
	if over || l.ks.MemoryUsed() > l.limit {
		return ErrOverLimit
	}

	l.ownership = l.ks.Ownership()
	l.ks.SetOwnership(nil) // it would hide the keys of a move
	return err
}

func (l *keyLoader) replay(ctx context.Context, from, to wal.Position) error {
	replayer := command.NewReplayer(logslice.Table(), l.ks, nil)
	var change logslice.Change
	apply := func(_ int, f wal.Effect) error {
		if st := command.LoggedOwnership(f.Args); st != nil {
			l.ownership = st
		}
		if err := l.slice.Apply(l.ks, replayer, f); err != nil {
			return err
		}
		if isFlush(&change, f) {
			var kept slot.Set
			if l.ownership != nil {
				kept = l.ownership.Kept()
			}
			logslice.FlushExcept(l.ks, &change, &kept)
		}
		if l.ks.MemoryUsed() > l.limit {
			return ErrOverLimit
		}
		return nil
	}

	end, err := l.log.Read(ctx, from, to.Seq, func(e *wal.Entry, _ logread.Place) error { return logslice.Effects(e, apply) })
	if err == nil && (end != to || !l.slice.Done()) {
		return logslice.ErrOtherLog
	}
	return err
}
