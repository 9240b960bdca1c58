package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/engine/bulk"
	"github.com/redoubtdb/redoubt/wal"
)

// A unit is a command, a transaction or a script. It is committed whole or not at all.
//
// Whether a unit may write is decided once, before its first effect, and holds for all of its
// commands: a log that fills up, or a failover that begins, never turns a later command into an
// error. The log accepts an admitted unit that has outgrown its estimate.
//
// A unit that cannot finish, or whose effects are too large, is aborted: its savepoint undoes it, and
// the client gets an error. As a last guard, changes that can be neither undone nor logged taint the
// term: the node steps down and reloads its data.

// admission is the decision whether the unit under way may write.
type admission struct {
	decided bool
	refusal error // nil: it may
}

func (a admission) granted() bool { return a.decided && a.refusal == nil }

// beginUnit starts a unit. The previous one is over, and its replies and effects were copied.
func (e *Engine) beginUnit() {
	e.ks.Reclaim()
	e.SumPoint.Check()
	e.unit.Reset()
	e.slots = e.slots[:0]
	e.recent.begin()
	e.everything, e.readValues = false, false
	e.wait = 0
	e.admission, e.aborted = admission{}, nil
	e.pushes.Reset()
}

// endUnit gives the unit's effects their place in the log, and returns the seq
// that the unit's replies wait for. An error means that the term
// is over and the reply must not leave.
func (e *Engine) endUnit() (uint64, error) {
	e.indexes.Update()

	if e.aborted != nil && !e.unit.Empty() { // it had no savepoint
		e.Broker.DropBacklog() // it has the messages that are dropped here
		e.taint(e.aborted)
	}
	if e.term != nil && e.term.tainted {
		e.pushes.Reset()
		return 0, ErrLost // what is read from here on may depend on what the log does not have
	}
	if e.unit.Empty() {
		return e.wait, nil // it waits only for the uncommitted writes that it has read
	}

	// Add only queues the unit. It returns the seq of the entry that is being filled.
	e.Moves.BeforeLog(e.everything)
	seq, err := e.term.Add(&e.unit)
	if err != nil {
		// The keyspace has already changed, and the log will never have that change.
		e.pushes.Reset()
		e.taint(err)
		return 0, err
	}

	e.term.executed = seq
	e.recent.logged(seq)
	e.Replay.Logged(seq)
	e.written = e.ctx.Now
	// Until the entry is committed, a reply that reads one of these keys waits for it too (dependsOn).
	if e.everything {
		e.last.floor = seq
	}
	for _, s := range e.slots {
		e.last.slots[s] = seq
	}
	e.Moves.AfterLog(seq)
	return seq, nil
}

// abortUnit gives up the unit under way. None of its remaining commands run.
func (e *Engine) abortUnit(why error) {
	if e.aborted == nil {
		e.aborted = why
	}
}

// abortIfTooLarge aborts a unit that has exceeded a limit on its size, before it takes more memory.
func (e *Engine) abortIfTooLarge() {
	if e.undo.recording {
		if err := e.undo.budget.check(e); err != nil {
			e.abortUnit(err)
		}
	} else if e.unit.Size() > wal.MaxPayload {
		e.abortUnit(wal.ErrTooLarge)
	}
}

// taint ends a term whose data has changes that the log will never have.
func (e *Engine) taint(why error) {
	if t := e.term; !t.tainted {
		t.tainted = true
		e.log.Warn("a command changed data but cannot be committed; stepping down to reload the data", "err", why)
		t.Abort(why)
	}
}

// MayWrite decides whether the unit under way may write about size bytes. The first decision
// stands for the rest of the unit.
func (e *Engine) MayWrite(size int64) error {
	if !e.admission.decided {
		e.admission = admission{decided: true, refusal: e.checkUndeclaredWrite(size)}
	}
	return e.admission.refusal
}

// checkUndeclaredWrite is checkWrite for a command that is not flagged as a write, and so has
// passed none of the checks for one.
func (e *Engine) checkUndeclaredWrite(size int64) error {
	switch {
	case e.term == nil:
		return ErrReadOnly
	case e.term.standby:
		return ErrStandby
	case e.frozen.by.Load() != nil:
		return errFrozen
	case e.Importing():
		return bulk.WriteRefusal(e.ks)
	}
	return e.checkWrite(size)
}

// admitWrite decides whether the term takes a write of size bytes of arguments. It changes nothing.
func (t *term) admitWrite(size int64) error {
	switch {
	case t.leaving:
		return ErrReadOnly
	case !t.Valid():
		return errLeaseOver
	case size > MaxCommandSize:
		return ErrCommandTooLong
	}
	return t.Admit(size)
}

// checkWrite decides whether a write of size bytes of arguments may run on this primary.
func (e *Engine) checkWrite(size int64) error {
	if err := e.term.admitWrite(size); err != nil {
		return err
	}
	if e.Importing() {
		return nil // only the source deletes expired keys, see mode
	}
	// There may have been no room when the batch began: then its commands log nothing.
	e.ctx.Mode = command.Primary
	for _, x := range e.nested[:e.depth] {
		x.Mode = command.Primary
	}
	return nil
}
