package engine

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/internal/storage/level"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/movecheck"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/wal"
)

// The shard's ownership changes in units like any other. Package migration decides the changes and package
// migrate drives them. They are not admitted as writes are: they use the reserve of the log head, so that a
// move that holds requests can end while the head is full.

// termMoves is what a term keeps for moves. The lock guards it.
type termMoves struct {
	base    int64         // the shard's epoch base
	fenced  bool          // a move is Fenced
	seq     uint64        // the entry that has the state's current version
	changed chan struct{} // told of each new version

	pending bool             // the unit under way changes the ownership
	before  *migration.State // from this

	rounds   movecheck.Rounds
	incoming incomingMemory
}

// movePoll is how often a step of a move checks again whether it may run.
const movePoll = 10 * time.Millisecond

// BeginMoves follows Lead under the same hold of the lock. If the shard was recovered since its ownership was logged,
// it stops serving its slots. unlogged is the ownership to assume if the log has none, and may be nil.
func (e *Engine) BeginMoves(base int64, unlogged *migration.State) {
	st := e.ks.Ownership()
	e.term.moves = termMoves{base: base, fenced: st.Has(migration.Fenced), seq: e.term.executed, changed: make(chan struct{}, 1)}
	if st == nil {
		st = unlogged
	}
	if st == nil || st.Under(base) == st {
		return
	}
	e.HeardLevel(level.Slots)
	_, _ = e.moveUnit(func() error { // its only error is the term's end, which the node is told, too
		e.setOwnership(st.Under(base))
		return nil
	})
}

// Ownership returns the shard's ownership, which may be nil. On a primary it also returns the entry that has
// its version, and a channel for one receiver that is told of later versions.
func (e *Engine) Ownership() (st *migration.State, seq uint64, changed <-chan struct{}) {
	e.Lock()
	defer e.lock.Unlock()
	if t := e.term; t != nil {
		seq, changed = t.moves.seq, t.moves.changed
	}
	return e.ks.Ownership(), seq, changed
}

// AssignSlots logs the slots that the shard starts with, unless it has ownership already. It waits for
// level.Slots and for the commit. Errors: ErrLost, and a refusal if the shard has or expects keys of other slots.
func (e *Engine) AssignSlots(ctx context.Context, slots slot.Set) error {
	for e.Level() < level.Slots {
		if err := backoff.Sleep(ctx, movePoll); err != nil {
			return err
		}
	}
	_, err := e.runMoveUnit(ctx, func() error {
		switch shard := e.Router.Shard(); {
		case e.ks.Ownership() != nil:
		case slots != slot.All() && e.ks.Len() > 0:
			return fmt.Errorf("shard %d has keys that were written outside of cluster mode, and cannot join a sharded cluster", shard)
		case slots != slot.All() && e.moveRefusal() != "":
			return errors.New(e.moveRefusal())
		default:
			e.setOwnership(migration.Initial(shard, slots).FirstUnder(e.term.moves.base)) // a member would have ownership from BeginMoves
		}
		return nil
	})
	if err != nil {
		return err
	}
	_, seq, _ := e.Ownership()
	return e.AwaitCommit(ctx, seq)
}

// ChangeOwnership logs the state that decide returns, unless that is nil. decide runs under the lock, with
// the parts of the view that the engine knows filled in. Error: ErrLost.
func (e *Engine) ChangeOwnership(ctx context.Context, v *migration.View, decide func(*migration.State) *migration.State) error {
	_, err := e.runMoveUnit(ctx, func() error {
		t := e.term
		v.Epoch, v.Seq, v.Keys, v.Refusal = t.epoch, t.executed, slotKeys{e.ks, &t.moves.rounds}, e.moveRefusal()
		v.Full = t.Full() || t.Admit(0) != nil
		v.NoRoom = noRoom(e.ks, e.Router.Shard(), e.Limits.Memory.Load(), 0)
		if next := decide(e.ks.Ownership()); next != nil {
			e.setOwnership(next)
		}
		return nil
	})
	return err
}

// StepComparison takes the lock and runs movecheck.Rounds.Step.
func (e *Engine) StepComparison() (worked, completed bool) {
	e.Lock()
	defer e.lock.Unlock()
	if e.term == nil {
		return false, false
	}
	return e.term.moves.rounds.Step()
}

// moveRefusal returns why the shard takes part in no new move, or "". An import or a restore that began before the
// shard had ownership therefore keeps all slots on it, and can be finished or cancelled.
func (e *Engine) moveRefusal() string {
	switch {
	case e.Importing():
		return fmt.Sprintf("an import into shard %d is in progress", e.Router.Shard())
	case e.ks.Restore().Unfinished():
		return fmt.Sprintf("a live restore of shard %d is unfinished; finish or cancel it", e.Router.Shard())
	}
	return ""
}

// AwaitCommit waits until an entry of the current term is committed. Error: ErrLost.
func (e *Engine) AwaitCommit(ctx context.Context, seq uint64) error {
	t := e.shown.term.Load()
	if t == nil {
		return ErrLost
	}
	return e.awaitCommitIn(ctx, t, seq)
}

// awaitCommitIn is AwaitCommit for an entry of a term that may be over.
func (e *Engine) awaitCommitIn(ctx context.Context, t *term, seq uint64) error {
	w := &waitingReply{done: make(chan struct{})}
	e.Commits.Hold(t.generation, seq, w)
	select {
	case <-w.done:
	case <-ctx.Done():
		return ctx.Err()
	}
	if w.lost.Load() {
		return ErrLost
	}
	return nil
}

// errDataFrozen makes runMoveUnit wait.
var errDataFrozen = errors.New("a snapshot is being read from memory")

// runMoveUnit takes the lock and runs moveUnit, once the data may change. Errors: ErrLost, that of fn.
func (e *Engine) runMoveUnit(ctx context.Context, fn func() error) (seq uint64, err error) {
	for {
		e.Lock()
		switch t := e.term; {
		case t == nil || t.leaving || t.tainted:
			err = ErrLost
		case e.frozen.by.Load() != nil:
			err = errDataFrozen
		default:
			seq, err = e.moveUnit(fn)
		}
		e.lock.Unlock()
		if err != errDataFrozen {
			return seq, err
		}
		if err := backoff.Sleep(ctx, movePoll); err != nil {
			return 0, err
		}
	}
}

// moveUnit runs fn as a unit of its own, and logs its effects even if it fails. It returns their entry, or 0.
func (e *Engine) moveUnit(fn func() error) (uint64, error) {
	e.beginBatch(time.Now())
	e.beginUnit()
	e.madeBy(wal.ByMigration)
	failed := fn()
	e.term.moves.incoming = incomingMemory{}
	seq, err := e.endUnit()
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrLost, err)
	}
	return seq, failed
}

// setOwnership changes the ownership in the unit under way.
func (e *Engine) setOwnership(next *migration.State) {
	before, m := e.ks.Ownership(), &e.term.moves
	if next == before {
		return
	}
	e.unit.Add(0, command.OwnershipEffect(before, next)...)
	if before != nil && next.Has(migration.Fenced) && before.Access(command.IndexSlot) == migration.Serve && next.Access(command.IndexSlot) == migration.Hold {
		e.unit.Add(0, command.AllIndexesEffect(e.ks.Indexes())...) // for the target, whose copy may be stale
	}
	e.ks.SetOwnership(next)
	if next.After(before) {
		m.incoming = incomingMemory{}
		m.rounds.Follow(next, e.ks, e.table)
	}
	if !next.SameAccess(before) && !m.pending {
		m.pending, m.before = true, before
	}
}

// ownershipLogged follows a unit that has changed the ownership.
func (e *Engine) ownershipLogged(seq uint64) {
	m := &e.term.moves
	before := m.before
	m.pending, m.before, m.seq, m.fenced = false, nil, seq, e.ks.Ownership().Has(migration.Fenced)
	e.slotsChanged(before)
	select {
	case m.changed <- struct{}{}:
	default:
	}
}

// guardMoves aborts, in the unit under way, the moves whose copy would miss what the unit does: a flush, or a write
// to a fenced slot. Routing keeps such writes away. This check reads the effects, so it holds whatever has made them.
func (e *Engine) guardMoves() {
	st := e.ks.Ownership()
	if st == nil || len(st.Moves()) == 0 || e.unit.Origin.Cause == wal.ByMigration {
		return
	}
	var written slot.Set
	flushed := false
	for _, f := range e.unit.Effects() {
		flushed = flushed || command.ChangesDatabases(f.Args)
		if command.IsIndexEffect(f.Args) {
			written.Add(command.IndexSlot)
		}
		for n := range e.table.EffectSlots(f.Args) {
			written.Add(n)
		}
	}
	switch frozen := st.Frozen(); {
	case flushed:
		e.setOwnership(st.Flushed())
	case !frozen.Intersect(written).Empty():
		e.setOwnership(st.Written(&written))
	}
}

// slotKeys implements migration.Keys.
type slotKeys struct {
	ks     *keyspace.Keyspace
	rounds *movecheck.Rounds
}

func (k slotKeys) Comparison(m *migration.Move) (migration.Comparison, bool) {
	return k.rounds.Of(m).Result()
}

// each calls fn with the number of keys of each database and slot that has some, until it returns false.
func (k slotKeys) each(slots *slot.Set, fn func(db, slot, keys int) bool) {
	for i := range k.ks.NumDBs() {
		db := k.ks.DB(i)
		if db.Stored().Len() == 0 {
			continue
		}
		for n := range slots.Slots() {
			if keys := db.SlotLen(n); keys > 0 && !fn(i, n, keys) {
				return
			}
		}
	}
}

// Digest covers the number of keys in each database and slot, so that its cost does not depend on their size.
func (k slotKeys) Digest(slots *slot.Set) string {
	h, total := fnv.New64a(), 0
	var b []byte
	k.each(slots, func(db, slot, keys int) bool {
		b = b[:0]
		for _, n := range [...]int{db, slot, keys} {
			b = binary.AppendUvarint(b, uint64(n))
		}
		h.Write(b)
		total += keys
		return true
	})
	return fmt.Sprintf("%d:%016x", total, h.Sum64())
}

func (k slotKeys) Empty(slots *slot.Set) bool {
	empty := true
	k.each(slots, func(int, int, int) bool {
		empty = false
		return false
	})
	return empty
}
