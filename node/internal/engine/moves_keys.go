package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/internal/base/large"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/internal/storage/level"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/argv"
	"github.com/redoubtdb/redoubt/node/keyspace"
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
// keys, it drops the move. Errors: ErrMoveOver, NoRoomError, ErrLost.
func (e *Engine) Receive(ctx context.Context, m *migration.Move, in *Incoming) (uint64, error) {
	if in.Size >= large.From {
		units := largeUnits{units: [][]wal.Effect{in.Effects}}
		for i := range in.Effects {
			units.share(in.Effects[i].Args, int(in.Size))
		}
		defer units.release()
		e.prepareUnits(units.units)
	}
	return e.runMoveUnit(ctx, func() error {
		st := e.ks.Ownership()
		if st.Receiving(m) == nil {
			return ErrMoveOver
		}
		if in.Size > 0 {
			if err := e.term.Admit(in.Size); err != nil {
				return NoRoomError{err}
			}
		}
		if err := e.receive(st, m, in); errors.As(err, new(NoRoomError)) {
			return err
		} else if err != nil {
			failure := migration.Failure{Reason: err.Error()}
			if errors.As(err, new(mismatchError)) {
				failure = migration.Mismatch(m, err.Error())
			}
			e.setOwnership(st.Drop(m, failure))
			return ErrMoveOver
		}
		if in.Then != nil {
			e.setOwnership(in.Then(st, slotKeys{e.ks, &e.term.moves.rounds}))
		}
		return nil
	})
}

// receive applies the effects of in, or returns why the move must be dropped.
func (e *Engine) receive(st *migration.State, m *migration.Move, in *Incoming) error {
	limit := e.Limits.Memory.Load()
	if why := noRoom(e.ks, st.Shard(), limit, in.Memory-e.indexes.PendingMemory()); why != "" && in.Memory > 0 {
		return errors.New(why)
	}
	for _, f := range in.Effects {
		if !e.ks.Has(f.DB) {
			return fmt.Errorf("the keys are in database %d, and shard %d has %d databases; start its nodes with more --databases", f.DB, st.Shard(), e.ks.NumDBs())
		}
	}
	if in.Shared != nil {
		if err := in.applyShared(e); err != nil {
			return err
		}
	}
	definitions := e.ks.Indexes().All() // they arrive with command.IndexSlot
	round, rest := e.term.moves.rounds.Of(m), in.Effects
	for _, u := range in.Units {
		if err := e.applyMigrated(rest[:u.Effects]); err != nil {
			return mismatchError{err} // the source could apply them
		}
		if round.Applied(rest[:u.Effects]); u.Mark != 0 {
			round.Mark(u.Mark)
		}
		rest = rest[u.Effects:]
	}
	if err := e.applyMigrated(rest); err != nil {
		return err
	}
	for i := range in.Check {
		if c := &in.Check[i]; !c.holds(e.ks) {
			return mismatchError{fmt.Errorf("a key in slot %d of database %d", slot.Of(c.Key), c.DB)}
		}
	}
	indexBuilds{e}.beginCopies(definitions)
	e.indexes.Update() // in.Memory does not include them
	if why := noRoom(e.ks, st.Shard(), limit, 0); why != "" && !(slotKeys{ks: e.ks}).Empty(&m.Slots) {
		return errors.New(why)
	}
	return nil
}

// applyShared applies the effects of Shared. After a NoRoomError nothing has changed.
func (in *Incoming) applyShared(e *Engine) error {
	effects, err := in.Shared(e.ks, func(code string) error { return e.libraries().CheckAdd(code) })
	if e.Level() < level.IndexFailures {
		effects = slices.DeleteFunc(effects, func(f wal.Effect) bool { return command.IsIndexBuildEffect(f.Args) })
	}
	if err != nil || len(effects) == 0 {
		return err
	}
	var size int64
	for _, f := range effects {
		size += argv.Memory(f.Args)
	}
	if err := e.term.Admit(size); err != nil {
		return NoRoomError{err}
	}
	if e.ks.Ownership().Owned().Empty() {
		defer e.inheritNotify()
	}
	e.slots = append(e.slots, e.last.slot(librariesKey))
	return e.applyMigrated(effects)
}

// applyMigrated applies effects as a replica will, and adds those that succeed to the unit under way.
func (e *Engine) applyMigrated(effects []wal.Effect) error {
	n, err := e.replayer.ApplyMigrated(effects)
	if n > 0 && e.unit.Empty() {
		e.unit.Add(0, []byte(command.EffectMigrate))
	}
	for _, f := range effects[:n] {
		e.unit.Add(f.DB, f.Args...)
	}
	return err
}

// Purge is the place of DeleteHidden in a move's slots. The zero value is the beginning.
type Purge struct {
	db     int
	ranges []slot.Range // of the move, from the current one on; empty: the database is not begun
	cursor uint64
	Done   bool
}

// purgeKeys bounds the keys that one unit deletes.
const purgeKeys = 512

// DeleteHidden deletes and logs some keys of a move that is still in m's phase, in which they are hidden. It takes about
// size bytes of the log at most, and returns their entry, or 0. Errors: ErrMoveOver, NoRoomError, ErrLost.
func (e *Engine) DeleteHidden(ctx context.Context, m *migration.Move, p *Purge, size int64) (uint64, error) {
	return e.runMoveUnit(ctx, func() error {
		if now := e.ks.Ownership().Find(m); now == nil || now.Phase != m.Phase {
			return ErrMoveOver
		}
		var effects []wal.Effect
		next, keys, used := *p, 0, int64(0)
		for keys < purgeKeys && used < size && next.seek(e.ks, &m.Slots) {
			var found [][]byte
			next.cursor = e.ks.DB(next.db).ScanSlots(next.ranges[0], next.cursor, purgeKeys/8, func(key []byte, _ keyspace.Ref) {
				found = append(found, large.Clone(key, len(key)))
				keys, used = keys+1, used+int64(len(key))
			})
			effects = appendDeletions(effects, next.db, found)
			if next.cursor == 0 {
				next.endRange()
			}
		}
		if keys > 0 {
			if err := e.term.Admit(used); err != nil {
				return NoRoomError{err}
			}
		}
		*p = next
		return e.applyMigrated(effects)
	})
}

// appendDeletions appends one DEL for each slot of keys, so that no effect spans slots.
func appendDeletions(effects []wal.Effect, db int, keys [][]byte) []wal.Effect {
	places := map[int]int{} // in effects, by slot
	for _, key := range keys {
		at := slot.Of(key)
		i, found := places[at]
		if !found {
			i, places[at] = len(effects), len(effects)
			effects = append(effects, wal.Effect{DB: db, Args: [][]byte{[]byte("DEL")}})
		}
		effects[i].Args = append(effects[i].Args, key)
	}
	return effects
}

// seek advances to a database that has keys, and reports whether there is one.
func (p *Purge) seek(ks *keyspace.Keyspace, slots *slot.Set) bool {
	for ; len(p.ranges) == 0; p.db++ {
		if p.db >= ks.NumDBs() {
			p.Done = true
			return false
		}
		if ks.DB(p.db).Stored().Len() > 0 {
			if p.ranges = slots.Ranges(); len(p.ranges) > 0 {
				break
			}
		}
	}
	return true
}

// endRange advances past a range whose scan has ended.
func (p *Purge) endRange() {
	if p.ranges = p.ranges[1:]; len(p.ranges) == 0 {
		p.db++
	}
}
