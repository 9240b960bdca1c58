package moves

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/argv"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/wal"
)

// ErrMoveOver says that a move is no longer in the phase that a step was meant for.
var ErrMoveOver = errors.New("the move has ended")

// NoRoomError says that a step of a move was not run because the log has no room for it now.
type NoRoomError struct{ error }

// Incoming is one unit of the keys that a move brings. They stay hidden: nothing expires, is evicted, notifies or wakes.
type Incoming struct {
	Effects []wal.Effect
	// Units divides Effects, if they come from the source's log.
	Units []SourceUnit
	// Shared, unless nil, returns effects on the shard's state outside keys, or why the move must be dropped. It runs
	// under the lock. checkLibrary returns why the shard cannot add a function library.
	Shared func(ks *keyspace.Keyspace, checkLibrary func(code string) error) ([]wal.Effect, error)
	Size   int64 // bytes of the effects
	Memory int64 // bytes that must be free below maxmemory

	Check []KeyCheck
	// Then returns the ownership to log in the same unit. It may be nil.
	Then func(*migration.State, migration.Keys) *migration.State
}

// SourceUnit is the part of a unit in the source's log that concerns a move.
type SourceUnit struct {
	Effects int
	Mark    uint64 // the round that the unit opens, or 0; see migration.Comparison
}

// mismatchError says how a copy differs from the source.
type mismatchError struct{ error }

// KeyCheck is what a key must be once an Incoming is applied.
type KeyCheck struct {
	DB     int
	Key    []byte
	Digest keyspace.Digest
	// Length is that of a large value, whose digest would hold the lock for too long; 0: compare Digest.
	Length int
}

// ValueLength is the number of a value's bytes or elements.
func ValueLength(ref keyspace.Ref) int {
	if o := ref.Object(); o != nil {
		return o.Len()
	}
	return len(ref.Str())
}

func (c *KeyCheck) holds(ks *keyspace.Keyspace) bool {
	if c.Length > 0 {
		ref, found := ks.DB(c.DB).Lookup(c.Key)
		return found && ValueLength(ref) == c.Length
	}
	digest, _ := ks.DB(c.DB).KeyDigest(c.Key)
	return digest == c.Digest
}

// Receive applies and logs a unit of a move at its target, and returns its entry, or 0. If the shard cannot take the
// keys, it drops the move. Errors: ErrMoveOver, NoRoomError, those of the Log.
func (ex *Executor) Receive(ctx context.Context, m *migration.Move, in *Incoming) (uint64, error) {
	if in.Size >= large.From {
		release := ex.env.Store.Prepare(in.Effects, int(in.Size))
		defer release()
	}
	return ex.env.Log.RunUnit(ctx, func() error {
		st := ex.keyspace().Ownership()
		if st.Receiving(m) == nil {
			return ErrMoveOver
		}
		if in.Size > 0 {
			if err := ex.env.Log.Admit(in.Size); err != nil {
				return NoRoomError{err}
			}
		}
		if err := ex.receive(st, m, in); errors.As(err, new(NoRoomError)) {
			return err
		} else if err != nil {
			failure := migration.Failure{Reason: err.Error()}
			if errors.As(err, new(mismatchError)) {
				failure = migration.Mismatch(m, err.Error())
			}
			ex.SetOwnership(st.Drop(m, failure))
			return ErrMoveOver
		}
		if in.Then != nil {
			ex.SetOwnership(in.Then(st, slotKeys{ex.keyspace(), &ex.term.rounds}))
		}
		return nil
	})
}

// receive applies the effects of in, or returns why the move must be dropped.
func (ex *Executor) receive(st *migration.State, m *migration.Move, in *Incoming) error {
	ks := ex.keyspace()
	if why := ex.noRoom(st.Shard(), in.Memory-ex.env.Indexes.PendingMemory()); why != "" && in.Memory > 0 {
		return errors.New(why)
	}
	for _, f := range in.Effects {
		if !ks.Has(f.DB) {
			return fmt.Errorf("the keys are in database %d, and shard %d has %d databases; start its nodes with more --databases", f.DB, st.Shard(), ks.NumDBs())
		}
	}
	if in.Shared != nil {
		if err := ex.applyShared(in); err != nil {
			return err
		}
	}
	definitions := ks.Indexes().All() // they arrive with command.IndexSlot
	round, rest := ex.term.rounds.Of(m), in.Effects
	for _, u := range in.Units {
		if err := ex.applyMigrated(rest[:u.Effects]); err != nil {
			return mismatchError{err} // the source could apply them
		}
		if round.Applied(rest[:u.Effects]); u.Mark != 0 {
			round.Mark(u.Mark)
		}
		rest = rest[u.Effects:]
	}
	if err := ex.applyMigrated(rest); err != nil {
		return err
	}
	for i := range in.Check {
		if c := &in.Check[i]; !c.holds(ks) {
			return mismatchError{fmt.Errorf("a key in slot %d of database %d", slot.Of(c.Key), c.DB)}
		}
	}
	ex.env.Store.IndexesCopied(definitions)
	ex.env.Indexes.Update() // in.Memory does not include them
	if why := ex.noRoom(st.Shard(), 0); why != "" && !(slotKeys{ks: ks}).Empty(&m.Slots) {
		return errors.New(why)
	}
	return nil
}

// applyShared applies the effects of Shared. After a NoRoomError nothing has changed.
func (ex *Executor) applyShared(in *Incoming) error {
	effects, err := in.Shared(ex.keyspace(), ex.env.Store.CheckLibrary)
	if err != nil || len(effects) == 0 {
		return err
	}
	var size int64
	for _, f := range effects {
		size += argv.Memory(f.Args)
	}
	if err := ex.env.Log.Admit(size); err != nil {
		return NoRoomError{err}
	}
	joining := ex.keyspace().Ownership().Owned().Empty()
	defer ex.env.Store.SharedApplied(joining)
	return ex.applyMigrated(effects)
}

// applyMigrated applies effects as a replica will, and adds those that succeed to the unit under way.
func (ex *Executor) applyMigrated(effects []wal.Effect) error {
	n, err := ex.env.Store.Apply(effects)
	if n > 0 && ex.env.Unit.Empty() {
		ex.env.Unit.Add(0, []byte(command.EffectMigrate))
	}
	for _, f := range effects[:n] {
		ex.env.Unit.Add(f.DB, f.Args...)
	}
	return err
}
