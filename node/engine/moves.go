package engine

import (
	"context"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine/moves"
	"github.com/redoubtdb/redoubt/wal"
)

// The engine's side of package moves.

func newMoves(e *Engine, shard int) moves.Executor {
	return moves.New(moves.Env{
		Shard: shard, Table: e.table, Indexes: &e.indexes, Unit: &e.unit, Lock: e,
		MaxMemory: &e.Limits.Memory, BaseMemory: withoutData,
		Log: moveLog{e}, Store: moveStore{e}, AccessChanged: e.slotsChanged,
	})
}

// BeginMoves follows Lead under the same hold of the lock; see moves.Executor.BeginTerm.
func (e *Engine) BeginMoves(base int64, unlogged *migration.State) {
	e.term.epochBase = base
	recovered := e.Moves.BeginTerm(base, unlogged)
	if recovered == nil {
		return
	}
	_, _ = e.internalUnit(wal.ByMigration, func() error { // its only error is the term's end, which the node is told, too
		e.Moves.SetOwnership(recovered)
		return nil
	})
}

// moveLog implements moves.Log. It reports the end of the term as ErrLost.
type moveLog struct{ e *Engine }

func (l moveLog) RunUnit(ctx context.Context, fn func() error) (uint64, error) {
	return l.e.runInternalUnit(ctx, wal.ByMigration, fn)
}

func (l moveLog) AwaitCommit(ctx context.Context, seq uint64) error { return l.e.AwaitCommit(ctx, seq) }

func (l moveLog) Level() int                      { return l.e.Level() }
func (l moveLog) Tail() (epoch int64, seq uint64) { return l.e.term.epoch, l.e.term.executed }
func (l moveLog) Admit(bytes int64) error         { return l.e.term.Admit(bytes) }
func (l moveLog) Full() bool                      { return l.e.term.Full() }

// moveStore implements moves.Store.
type moveStore struct{ e *Engine }

func (s moveStore) Keyspace() *keyspace.Keyspace { return s.e.ks }

func (s moveStore) Prepare(effects []wal.Effect, size int) (release func()) {
	units := largeUnits{units: [][]wal.Effect{effects}}
	for i := range effects {
		units.share(effects[i].Args, size)
	}
	s.e.prepareUnits(units.units)
	return units.release
}

func (s moveStore) Apply(effects []wal.Effect) (int, error) {
	return s.e.replayer.ApplyMigrated(effects)
}

func (s moveStore) CheckLibrary(code string) error { return s.e.libraries().CheckAdd(code) }

func (s moveStore) SharedApplied(joining bool) {
	e := s.e
	e.slots = append(e.slots, e.last.slot(librariesKey))
	if joining {
		e.Notifier.Inherit()
	}
}

func (s moveStore) IndexesCopied(before []*keyspace.IndexDefinition) {
	s.e.builds.BeginCopies(&s.e.ctx, before)
}
