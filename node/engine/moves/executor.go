// Package moves executes the steps of slot moves on a shard's primary: it changes the shard's ownership, applies
// the keys that arrive, and deletes those that have left. Package migration decides the steps, and package movedriver
// drives them.
//
// Each step is one unit of the log. A change of ownership is not admitted as a write is: it uses the reserve of the
// log head, so that a move that holds requests can end while the head is full. Units with keys begin with
// STATE.MIGRATE. They cause no notifications and wake no client.
//
// As a second guard after routing, the executor reads the effects of every unit while a slot is fenced, and adds the
// move's abort to a unit that writes to that slot. A flush aborts a move in the same way.
//
// Ownership, StepComparison and the methods with a context take the engine's lock. The caller of any other method
// holds it. Errors of the Log are returned unchanged.
package moves

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine/moves/movecheck"
	"github.com/redoubtdb/redoubt/node/search"
	"github.com/redoubtdb/redoubt/wal"
)

// Env is what an Executor needs from the engine.
type Env struct {
	Shard      int // the number of the node's shard
	Table      *command.Table
	Indexes    *search.Set
	Unit       *wal.Unit     // the unit under way
	Lock       sync.Locker   // the engine's lock
	MaxMemory  *atomic.Int64 // maxmemory; 0: no limit
	BaseMemory int64         // what an empty node counts toward maxmemory
	Log        Log
	Store      Store

	// AccessChanged is called once a unit that changes the access to slots has its place in the log.
	AccessChanged func(before *migration.State)
}

// Log is the log of the current term.
type Log interface {
	// RunUnit takes the lock and runs fn as one unit, whose effects are logged even if fn fails. It returns their
	// entry, or 0. It fails without calling fn if the node is not the primary.
	RunUnit(ctx context.Context, fn func() error) (seq uint64, _ error)
	// AwaitCommit waits until an entry is committed. The lock is not held.
	AwaitCommit(ctx context.Context, seq uint64) error

	// Tail returns the term's epoch and its last executed entry.
	Tail() (epoch int64, seq uint64)
	// Admit returns an error if the log has no room for so many bytes.
	Admit(bytes int64) error
	// Full reports whether writes are throttled.
	Full() bool
}

// Store is the shard's data.
type Store interface {
	Keyspace() *keyspace.Keyspace
	// Prepare decodes large effects of size bytes before the lock is taken. release is called after Apply.
	Prepare(effects []wal.Effect, size int) (release func())
	// Apply applies effects as a replica will, and returns how many have succeeded.
	Apply(effects []wal.Effect) (int, error)
	// CheckLibrary returns why a function library cannot be added.
	CheckLibrary(code string) error
	// SharedApplied follows effects on the state outside keys. joining means that the shard owns no slots yet.
	SharedApplied(joining bool)
	// IndexesCopied starts the builds of the index definitions that differ from before.
	IndexesCopied(before []*keyspace.IndexDefinition)
}

// Executor executes the moves of one shard while the node is its primary.
type Executor struct {
	term termState
	env  Env
}

// termState lasts for one term. It is zero on a replica.
type termState struct {
	base    int64         // the shard's epoch base
	fenced  bool          // a move is Fenced
	seq     uint64        // the entry that has the state's current version
	changed chan struct{} // told of each new version

	pending bool             // the unit under way changes the ownership
	before  *migration.State // from this

	rounds   movecheck.Rounds
	incoming incomingMemory
}

// New returns an executor that is idle until BeginTerm.
func New(env Env) Executor { return Executor{env: env} }

// BeginTerm starts a term under the shard's epoch base. unlogged is the ownership to assume if the log has none, and
// may be nil. If the shard was recovered since its ownership was logged, it must stop serving its slots. BeginTerm
// then returns that ownership, which the caller logs with SetOwnership before it releases the lock.
func (ex *Executor) BeginTerm(base int64, unlogged *migration.State) (recovered *migration.State) {
	st := ex.keyspace().Ownership()
	_, seq := ex.env.Log.Tail()
	ex.term = termState{base: base, fenced: st.Has(migration.Fenced), seq: seq, changed: make(chan struct{}, 1)}
	if st == nil {
		st = unlogged
	}
	if st == nil || st.Under(base) == st {
		return nil
	}
	return st.Under(base)
}

// EndTerm drops the state of a primary that steps down.
func (ex *Executor) EndTerm() {
	ex.CloseComparisons()
	ex.term = termState{}
}

// StepComparison runs movecheck.Rounds.Step.
func (ex *Executor) StepComparison() (worked, completed bool) {
	ex.env.Lock.Lock()
	defer ex.env.Lock.Unlock()
	return ex.term.rounds.Step()
}

// CloseComparisons must be called before the keyspace is replaced.
func (ex *Executor) CloseComparisons() { ex.term.rounds.Close() }

// BeforeLog inspects each unit with effects before it is logged, and may add to it. anyKey means that the unit may
// have changed any key.
func (ex *Executor) BeforeLog(anyKey bool) {
	if anyKey || ex.term.fenced {
		ex.guard()
	}
	ex.term.rounds.Executed(ex.env.Unit)
}

// AfterLog follows BeforeLog once the unit is part of entry seq.
func (ex *Executor) AfterLog(seq uint64) {
	if ex.term.pending {
		ex.ownershipLogged(seq)
	}
}

func (ex *Executor) keyspace() *keyspace.Keyspace { return ex.env.Store.Keyspace() }
