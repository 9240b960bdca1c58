package movedriver

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine/moves"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// follower applies the source's effects on the moving slots, whole entries at a time.
type follower struct {
	*job
	ctx context.Context
	in  moves.Incoming
	// The batch has the effects of the entries after applied, up to and including read.
	applied, read migration.Position
	source        migration.Phase // of the move as of read
	phase         migration.Phase // here
	marked        bool            // the batch has the mark of a comparison
}

// follow applies the source's log after a position up to the fence. It then reads on, because
// the source's decision is there before it is published.
func (j *job) follow(ctx context.Context, source Source, from migration.Position) error {
	f := &follower{job: j, ctx: ctx, applied: from, read: from, source: migration.Copying, phase: j.move.Phase}
	return source.Log.Follow(ctx, wal.Position(from), f.entry, f.caughtUp)
}

func (f *follower) entry(e *wal.Entry, _ logread.Place) error {
	var failed error
	err := eachUnit(e, func(effects []wal.Effect) error {
		before, mark := len(f.in.Effects), uint64(0)
		for _, effect := range effects {
			if st := command.LoggedOwnership(effect.Args); st != nil {
				if f.sawSource(st); st.Opens(f.move) {
					mark = st.Version()
				}
			} else if failed == nil && f.phase != migration.Ready {
				failed = cmp.Or(f.shared.follow(effect, e.Seq), f.take(effect, e.Level))
			}
		}
		if n := len(f.in.Effects) - before; n > 0 || mark != 0 {
			f.in.Units, f.marked = append(f.in.Units, moves.SourceUnit{Effects: n, Mark: mark}), f.marked || mark != 0
		}
		return nil
	})
	f.read = migration.Position(e.Position())
	switch {
	case err != nil:
		return err
	case f.source != migration.Copying && f.source != migration.Fenced:
		return moves.ErrMoveOver // the driver has seen the decision, too
	case failed != nil:
		return failed
	case f.phase == migration.Ready:
		return nil
	case f.source == migration.Fenced:
		return f.flush(true)
	case f.in.Size >= f.batchSize || f.marked:
		return f.flush(false)
	}
	return nil
}

func (f *follower) sawSource(st *migration.State) {
	f.source = migration.Aborted
	if m := st.Find(f.move); m != nil {
		f.source = m.Phase
	}
	if f.shared != nil {
		f.shared.owned = st.Owned()
	}
	f.d.observe(etcdfence.Slots{st.Shard(): st})
}

// take adds an effect of an entry of some format level to the batch, as far as it concerns the move.
func (f *follower) take(effect wal.Effect, at int) error {
	switch r := reachOf(effect, &f.move.Slots); {
	case r == across:
		var separable bool
		if effect, separable = narrow(effect, &f.move.Slots); !separable {
			return refusal{Reason: errAcross.Error(), Retry: true}
		}
	case r == inside, command.IsAllIndexesEffect(effect.Args) && f.move.Slots.Has(command.IndexSlot):
	case command.ChangesDatabases(effect.Args):
		return refusal{Reason: fmt.Sprintf("shard %d was flushed", f.move.Source), Retry: true}
	default:
		return nil
	}
	if own := f.d.Log.Level(); at > own {
		return refusal{Reason: fmt.Sprintf("shard %d is at format level %d and shard %d at level %d; %s", f.move.Source, at, f.move.Target, own, level.Advice())}
	}
	f.in.Effects = append(f.in.Effects, wal.Effect{DB: effect.DB, Args: slices.Clone(effect.Args)})
	for _, a := range effect.Args {
		f.in.Size += int64(len(a)) + 2
	}
	return nil
}

func (f *follower) caughtUp() error {
	if f.phase == migration.Ready || f.phase == migration.CaughtUp && f.in.Size == 0 && !f.shared.changed {
		return nil
	}
	return f.flush(true)
}

// flush sends the batch with its position. reached: nothing more of the source's log is known, or matters.
func (f *follower) flush(reached bool) error {
	var err error
	if f.source == migration.Fenced {
		err = f.share(f.ctx, migration.Fenced)
	} else if f.shared.changed {
		err = f.share(f.ctx, migration.Following)
	}
	if err != nil {
		return err
	}
	f.in.Memory = f.in.Size
	f.in.Then = func(st *migration.State, keys migration.Keys) *migration.State {
		if f.read != f.applied {
			st = st.Advance(f.move, f.applied, f.read)
		}
		if reached {
			st = st.Reached(f.move, f.source, keys)
		}
		f.phase = st.Find(f.move).Phase
		return st
	}
	if err := f.send(f.ctx, &f.in); err != nil {
		return err
	}
	if f.marked {
		f.d.marked.send()
	}
	f.in, f.applied, f.marked = moves.Incoming{}, f.read, false
	return nil
}
