package moves

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/wal"
)

// Ownership returns the shard's ownership, which may be nil. On a primary it also returns the entry that has
// its version, and a channel for one receiver that is told of later versions.
func (ex *Executor) Ownership() (st *migration.State, seq uint64, changed <-chan struct{}) {
	ex.env.Lock.Lock()
	defer ex.env.Lock.Unlock()
	return ex.keyspace().Ownership(), ex.term.seq, ex.term.changed
}

// AssignSlots logs the slots that the shard starts with, unless it has ownership already. It waits for
// the commit. It fails if the shard has or expects keys of other slots.
func (ex *Executor) AssignSlots(ctx context.Context, slots slot.Set) error {
	_, err := ex.env.Log.RunUnit(ctx, func() error {
		switch shard := ex.env.Shard; {
		case ex.keyspace().Ownership() != nil:
		case slots != slot.All() && ex.keyspace().Len() > 0:
			return fmt.Errorf("shard %d has keys that were written outside of cluster mode, and cannot join a sharded cluster", shard)
		case slots != slot.All() && ex.refusal() != "":
			return errors.New(ex.refusal())
		default:
			ex.SetOwnership(migration.Initial(shard, slots).FirstUnder(ex.term.base)) // a member would have ownership from BeginTerm
		}
		return nil
	})
	if err != nil {
		return err
	}
	_, seq, _ := ex.Ownership()
	return ex.env.Log.AwaitCommit(ctx, seq)
}

// ChangeOwnership logs the state that decide returns, unless that is nil. decide runs under the lock, with
// the parts of the view that the executor knows filled in.
func (ex *Executor) ChangeOwnership(ctx context.Context, v *migration.View, decide func(*migration.State) *migration.State) error {
	_, err := ex.env.Log.RunUnit(ctx, func() error {
		log := ex.env.Log
		v.Epoch, v.Seq = log.Tail()
		v.Keys, v.Refusal = slotKeys{ex.keyspace(), &ex.term.rounds}, ex.refusal()
		v.Full = log.Full() || log.Admit(0) != nil
		v.NoRoom = ex.noRoom(ex.env.Shard, 0)
		if next := decide(ex.keyspace().Ownership()); next != nil {
			ex.SetOwnership(next)
		}
		return nil
	})
	return err
}

// refusal returns why the shard takes part in no new move, or "". An import or a restore that began before the
// shard had ownership therefore keeps all slots on it, and can be finished or cancelled.
func (ex *Executor) refusal() string {
	switch {
	case ex.keyspace().Import().IsExport():
		return fmt.Sprintf("an export has stopped the writes of shard %d", ex.env.Shard)
	case ex.keyspace().Import() != nil:
		return fmt.Sprintf("an import into shard %d is in progress", ex.env.Shard)
	case ex.keyspace().Restore().Unfinished():
		return fmt.Sprintf("a live restore of shard %d is unfinished; finish or cancel it", ex.env.Shard)
	}
	return ""
}

// SetOwnership changes the ownership in the unit under way.
func (ex *Executor) SetOwnership(next *migration.State) {
	before, m := ex.keyspace().Ownership(), &ex.term
	if next == before {
		return
	}
	ex.env.Unit.Add(0, command.OwnershipEffect(before, next)...)
	if before != nil && next.Has(migration.Fenced) && before.Access(command.IndexSlot) == migration.Serve && next.Access(command.IndexSlot) == migration.Hold {
		ex.env.Unit.Add(0, command.AllIndexesEffect(ex.keyspace().Indexes())...) // for the target, whose copy may be stale
	}
	ex.keyspace().SetOwnership(next)
	if next.After(before) {
		m.incoming = incomingMemory{}
		m.rounds.Follow(next, ex.keyspace(), ex.env.Table)
	}
	if !next.SameAccess(before) && !m.pending {
		m.pending, m.before = true, before
	}
}

// ownershipLogged follows a unit that has changed the ownership.
func (ex *Executor) ownershipLogged(seq uint64) {
	m := &ex.term
	before := m.before
	m.pending, m.before, m.seq, m.fenced = false, nil, seq, ex.keyspace().Ownership().Has(migration.Fenced)
	ex.env.AccessChanged(before)
	select {
	case m.changed <- struct{}{}:
	default:
	}
}

// guard aborts, in the unit under way, the moves whose copy would miss what the unit does: a flush, or a write
// to a fenced slot. Routing keeps such writes away. This check reads the effects, so it holds whatever has made them.
func (ex *Executor) guard() {
	st := ex.keyspace().Ownership()
	if st == nil || len(st.Moves()) == 0 || ex.env.Unit.Origin.Cause == wal.ByMigration {
		return
	}
	var written slot.Set
	flushed := false
	for _, f := range ex.env.Unit.Effects() {
		flushed = flushed || command.ChangesDatabases(f.Args)
		if command.IsIndexEffect(f.Args) {
			written.Add(command.IndexSlot)
		}
		for n := range ex.env.Table.EffectSlots(f.Args) {
			written.Add(n)
		}
	}
	switch frozen := st.Frozen(); {
	case flushed:
		ex.SetOwnership(st.Flushed())
	case !frozen.Intersect(written).Empty():
		ex.SetOwnership(st.Written(&written))
	}
}
