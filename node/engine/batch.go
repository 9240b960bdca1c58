package engine

import "time"

// BatchTime is how long a batch goes on after a command that took its time. Others wait for
// the lock meanwhile, and a pipeline of slow commands is no reason to make them wait for all of it.
const BatchTime = time.Millisecond

// Batch is a run of commands of one client under one hold of the lock. All of them see the same
// time, as within one turn of Redis's event loop.
type Batch struct {
	e     *Engine
	term  *term // in which it runs; nil: in none
	began time.Time
	empty bool // it has no replies to judge
}

// Begin begins a batch. The lock is held, until after End.
func (e *Engine) Begin(now time.Time) Batch {
	b := e.answering(now)
	if e.Router.Enabled() {
		e.Router.BeginBatch(e.term != nil && !e.term.Valid())
	}
	if e.scripts.slow == nil { // otherwise what a batch has belongs to it
		e.beginBatch(now)
	}
	return b
}

// answering is a batch whose replies are owed an answer, see Commits.
func (e *Engine) answering(now time.Time) Batch {
	if e.term != nil {
		e.Commits.owe()
	}
	return Batch{e: e, term: e.term, began: now}
}

// beginBatch prepares for units.
func (e *Engine) beginBatch(now time.Time) {
	e.ctx.KS = e.ks
	e.ctx.Unit = &e.unit
	e.ctx.Now = e.Clock.At(now).UnixMilli()
	e.ks.SetTime(e.ctx.Now)
	e.ctx.Mode = e.mode()
	e.ctx.Level = e.Level()
	e.pause.changed = false
	e.stats.BeginBatch(now)
}

// More tells whether another command may run: not when the
// term is another than at the beginning, or after BatchTime if the last one was slow.
func (b Batch) More(slow bool) bool {
	return b.e.term == b.term && (!slow || time.Since(b.began) < BatchTime)
}

// Cork tells the log whether the client has many more commands to run, whose effects should share an entry. It holds
// until the next call, of any batch.
func (b Batch) Cork(on bool) {
	if t := b.term; t != nil && t.corked != on {
		t.corked = on
		t.Cork(on)
	}
}

// End ends the batch, for s, and tells how long it took. The lock is held still.
func (b Batch) End(s *Session) time.Duration {
	b.e.Flow.endBatch()
	s.lastActive = b.began.Sub(b.e.stats.Started)
	if s.hears() {
		s.client.Owe()
	}
	took := time.Since(b.began)
	if b.e.scripts.slow == nil {
		b.e.speaking = speaking{}
		b.e.stats.Advance(s.lastActive+took, b.e.ctx.Now)
	}
	return took
}

// Judge decides whether the batch's replies may leave, after its commands ran and before any of
// them does (invariant 3 of docs/ARCHITECTURE.md): a process that was stopped between a check and
// the read would answer from the past. The lock is not held.
func (b Batch) Judge() error {
	if b.term != nil && !b.empty && !b.term.Valid() {
		return ErrLost
	}
	return nil
}

// WithoutReplies is the batch if its first command was held. Nothing has run, so the connection outlasts the lease.
func (b Batch) WithoutReplies() Batch {
	b.empty = true
	return b
}

// Generation is what replies that wait for a commit are registered under in Commits.
func (b Batch) Generation() uint64 {
	if b.term == nil {
		return 0
	}
	return b.term.generation
}

// Answered says that the batch's replies were judged, and that those which wait are registered.
func (b Batch) Answered() {
	if b.term != nil {
		b.e.Commits.paid()
	}
}
