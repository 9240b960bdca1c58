package engine

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
)

// The data stands still while a client reads all of it, piece by piece: a replica applies no
// entry, a primary holds writes back as CLIENT PAUSE does. All else goes on between two pieces:
// reads, health, the lease, and a hand-over.

// errFrozen is for writes by commands that are none by their row.
const errFrozen command.Error = "ERR writes are paused while a snapshot is read from memory; try again later"

// frozen says for whom the data stands still. The engine's lock guards what is not atomic.
type frozen struct {
	by     atomic.Pointer[Session] // nil: it does not
	gone   func()                  // called when it changes again before by has said so
	over   sync.Cond               // by has become nil
	closed bool                    // nobody may freeze it any more
}

// ErrStopping: the node is about to stop, and its data is not frozen for anybody any more.
var ErrStopping = errors.New("this node is stopping")

// Frozen is the client for whom the data stands still; nil: it does not.
func (e *Engine) Frozen() *Session { return e.frozen.by.Load() }

// Freeze makes the data stand still for s until Thaw. If it must change before, or s goes, gone
// is called, with the lock held. The lock is held.
func (e *Engine) Freeze(s *Session, gone func()) error {
	if e.frozen.closed {
		return ErrStopping
	}
	e.frozen.by.Store(s)
	e.frozen.gone = gone
	e.pause.frozen = true
	e.pause.changed = true
	return nil
}

// Thaw lets the data change again. The unit that is under way serves whoever has waited for
// that. The lock is held.
func (e *Engine) Thaw() {
	e.frozen.by.Store(nil)
	e.frozen.gone = nil
	e.frozen.over.Broadcast()
	e.pause.frozen = false
	e.pause.changed = true
	e.pause.wake()
}

// thaw is Thaw when the reader has not said that it is done.
func (e *Engine) thaw() {
	if e.frozen.by.Load() == nil {
		return
	}
	gone := e.frozen.gone
	e.Thaw()
	gone()
}

// abandon is thaw outside of a unit.
func (e *Engine) abandon() {
	if e.frozen.by.Load() != nil {
		e.thaw()
		e.serveNow(time.Now())
	}
}

// Abandon lets the data change again although s, if it is frozen for it, is not done.
func (e *Engine) Abandon(s *Session) {
	e.Lock()
	defer e.lock.Unlock()
	if e.frozen.by.Load() == s {
		e.abandon()
	}
}

// awaitThaw waits until entries may be applied. The lock is let go meanwhile.
func (e *Engine) awaitThaw() {
	for e.frozen.by.Load() != nil {
		e.frozen.over.Wait()
	}
}

// StopFreezing lets the data change, and nobody freeze it any more.
func (e *Engine) StopFreezing() {
	e.Lock()
	defer e.lock.Unlock()
	e.frozen.closed = true
	e.abandon()
}
