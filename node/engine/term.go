package engine

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/wal"
)

// Term is the node's time as primary, and the log that it writes.
type Term interface {
	// Valid tells whether the node is the primary still: nobody else is before it says no.
	Valid() bool
	// Admit decides whether a write of so many bytes of arguments has room in the log.
	Admit(bytes int64) error
	// Add gives a unit its place in the log, even one that is larger than what was admitted. It
	// does not wait. After an error the engine aborts the term.
	Add(*wal.Unit) (seq uint64, err error)
	// Cork tells the log whether more units are about to follow, for which it may wait a moment.
	Cork(on bool)
	// EndEntry makes the next unit begin a new entry.
	EndEntry()
	// Abort ends the term because the engine cannot serve in it any more. It does not wait.
	Abort(why error)
	// Committed is the last entry that is durable.
	Committed() uint64
	// Stalled reports whether entries have waited unusually long without any commit. Flow.Committed must be called
	// after each commit.
	Stalled() bool
	// QueueState is the room for writes that wait for their commit.
	QueueState() flow.State
	// HeadState is the room in the log head for a write that has waited since some time; zero: it has not waited.
	HeadState(since time.Time) flow.State
}

// term is what the engine keeps of a Term.
type term struct {
	Term
	epoch      int64
	epochBase  int64  // see BeginMoves
	generation uint64 // of Commits
	executed   uint64 // seq of the last unit
	leaving    bool   // a planned hand-over stopped writes
	corked     bool   // the last argument of Cork
	tainted    bool   // something was executed that the log did not take
	kept       bool   // see Keep
	standby    bool   // Term is a Standby
}

// active reports whether the term accepts further units. t may be nil.
func (t *term) active() bool { return t != nil && !t.leaving && !t.tainted }

// Full reports whether so much waits to be committed or sealed that a new write would have to wait.
func (t *term) Full() bool {
	return t.QueueState() == flow.Closed || t.HeadState(time.Time{}) == flow.Closed
}

// tail returns the commit that a push has to wait for. If t is nil, there is none.
func (t *term) tail() (seq, generation uint64) {
	if t == nil {
		return 0, 0
	}
	return t.executed, t.generation
}

// Lead makes the engine execute writes for a term that begins at the position of its data. The
// lock is held.
func (e *Engine) Lead(t Term) {
	e.term = &term{Term: t, epoch: e.applied.Epoch, executed: e.applied.Seq, generation: e.Commits.Begin(e.applied.Seq)}
	if s, ok := t.(*Standby); ok {
		e.term.standby, e.term.epoch, e.term.epochBase = true, s.Epoch, s.EpochBase
		e.previousEpoch = unknownEpoch
	}
	e.role = Primary
	e.MetPrimary()
	e.last.reset()
	e.Notifier.Inherit()
	e.Broker.BeginTerm(e.previousEpoch)
	e.closeDetached()
	e.Resumables.beginTerm()
	e.publish()
	e.Fresh.Dismiss()
}

// StopWriting refuses further writes: the term is about to end. The lock is held.
func (e *Engine) StopWriting() {
	if e.serving() {
		e.term.leaving = true
		e.detachSubscribers()
	}
}

// Leaving tells whether writes are refused since the term is about to end. The lock is held.
func (e *Engine) Leaving() bool { return e.term != nil && e.term.leaving }

// Executed is the entry of the last unit; on a replica, the last one applied. The lock is
// held.
func (e *Engine) Executed() uint64 {
	if e.term == nil {
		return e.applied.Seq
	}
	return e.term.executed
}

// Uncommitted tells whether something was executed that the log, which ends at tail, does not
// have. The lock is held.
func (e *Engine) Uncommitted(tail wal.Position) bool {
	return e.term != nil && (e.term.executed != tail.Seq || e.term.tainted)
}

// StepDown ends the term, whose log ends at tail and takes nothing more. It reports whether
// the data is a prefix of the log; otherwise it is dropped, or quarantined after Keep (invariant 10 of
// docs/ARCHITECTURE.md). Those whose commands ran and are committed get their answer as long
// as the lease stands, at most for left. The lock is held.
func (e *Engine) StepDown(tail wal.Position, left time.Duration) (clean bool) {
	t := e.term
	executed := t.executed
	e.Moves.EndTerm()
	if t.logs() {
		e.SumPoint.LedUpTo = executed
	}
	clean = !e.Uncommitted(tail) || broken.Is(broken.KeptDirty)
	e.term = nil
	e.Router.EndTerm()
	e.importer.EndTerm()
	e.becomeReplica()
	e.applied, e.logTime = tail, e.written
	e.publish()
	e.unblockAll()
	e.Broker.EndTerm(t.epoch, t.executed, t.generation)
	if !clean {
		e.Broker.DropBacklog()
	}
	e.Tracker.InvalidateAll()
	if !clean && t.kept {
		e.Kept.Store(true)
		Quarantine(e)
	} else if !clean {
		DropUncommitted(e)
	}
	// Everything is committed and nobody else leads yet. They do not need the lock.
	if clean && t.Valid() && !e.Commits.drain(left) {
		e.log.Warn("some executed commands were not answered before the lease expired")
	}
	// Cuts whoever waits for a write that this node will not see committed.
	e.Commits.Begin(tail.Seq)
	e.last.reset()
	e.sendPushes()
	return clean
}

// mode is how commands judge expired keys: only a primary that can log the
// deletion, and is neither paused nor importing, deletes them, so that reads go on while the log is full.
func (e *Engine) mode() command.Mode {
	if t := e.term; t != nil && !t.leaving && !e.Importing() && e.pause.at(e.ctx.Now) == pauseNothing && t.Admit(0) == nil {
		return command.Primary
	}
	return command.Replica
}

// WaitForAll makes the unit's replies wait for everything executed so far.
func (e *Engine) WaitForAll() {
	if e.term != nil {
		e.wait = max(e.wait, e.term.executed)
	}
}

// AwaitCommit waits until an entry of the current term is committed. Error: ErrLost.
func (e *Engine) AwaitCommit(ctx context.Context, seq uint64) error {
	t := e.shown.term.Load()
	if t == nil {
		return ErrLost
	}
	return e.Commits.await(ctx, t.generation, seq)
}

// Skip is broken.UnreadTail: everything up to p counts as applied.
func (e *Engine) Skip(p wal.Position) {
	e.Lock()
	defer e.lock.Unlock()
	e.applied = p
	e.publish()
}
