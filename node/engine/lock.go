package engine

import (
	"context"
	"errors"
	"sync"
	"time"
)

// fairLock is the engine's lock. A mutex that many want serves them in the order in which
// they came, and somebody who asks for little would wait for one batch of each of those who
// ask for a lot. Those therefore stand in a line of their own, and only the first of them
// stands in the common one: whoever is not among them waits for at most one of their batches.
type fairLock struct {
	sync.Mutex
	long     sync.Mutex
	heldLong bool // whoever has the lock has said that it takes its time
	// left are places in the common line that somebody has left, see within.
	left struct {
		sync.Mutex
		places []*place
	}
}

// take waits for the caller's turn; long says that it is going to take its time.
func (l *fairLock) take(long bool) {
	if long {
		l.long.Lock()
	}
	l.Lock()
	l.heldLong = long
}

// release ends a turn that was taken with the same argument.
func (l *fairLock) release(long bool) {
	l.heldLong = false
	l.Unlock()
	if long {
		l.long.Unlock()
	}
}

// place is a place in the common line, held by a goroutine for whoever waits there.
type place struct {
	mu    sync.Mutex
	gone  bool // nobody waits there
	mine  bool // the lock was handed over
	ready chan struct{}
}

// within takes the lock if it can be had within d. Who comes next takes over a place that was
// left, so that there are never more of them than there were who waited.
func (l *fairLock) within(d time.Duration) bool {
	if l.TryLock() {
		return true
	}
	p := l.takeOver()
	if p == nil {
		p = &place{ready: make(chan struct{})}
		go l.stand(p)
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-p.ready:
		return true
	case <-timer.C:
	}
	if !p.leave() {
		return true
	}
	l.left.Lock()
	defer l.left.Unlock()
	l.left.places = append(l.left.places, p)
	return false
}

// takeOver enters a place that was left; nil: there is none.
func (l *fairLock) takeOver() *place {
	l.left.Lock()
	defer l.left.Unlock()
	for n := len(l.left.places); n > 0; n-- {
		p := l.left.places[n-1]
		l.left.places = l.left.places[:n-1]
		if p.enter() {
			return p
		}
	}
	return nil
}

// stand waits for the lock on behalf of whoever is in place p, and gives it back when nobody
// is.
func (l *fairLock) stand(p *place) {
	l.Lock()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.gone {
		p.mine = true // too late to enter
		l.Unlock()
		return
	}
	p.mine = true
	close(p.ready)
}

// enter takes over a place that was left; false: its turn has passed.
func (p *place) enter() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mine {
		return false
	}
	p.gone = false
	return true
}

// leave gives the place up; false: the lock has just been handed over.
func (p *place) leave() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mine {
		return false
	}
	p.gone = true
	return true
}

// Lock takes the engine: nothing runs until Unlock.
func (e *Engine) Lock() {
	e.lock.Lock()
	e.awaitScript()
}

// Unlock lets others run.
func (e *Engine) Unlock() { e.lock.Unlock() }

// TryLock is LockFor(false) for who does not wait; false: somebody has the engine.
func (e *Engine) TryLock() bool { return e.lock.TryLock() }

// LockWithin is LockFor(false) for who will not wait for long; false: the engine is busy.
func (e *Engine) LockWithin(d time.Duration) bool { return e.lock.within(d) }

// LockFor is Lock for a client's batch, which is long or not: however many ask for long ones, who
// asks for little waits for one of them. It is let in while a slow script is under way, see Run.
func (e *Engine) LockFor(long bool) { e.lock.take(long) }

// UnlockFor ends LockFor with the same argument.
func (e *Engine) UnlockFor(long bool) { e.lock.release(long) }

// ErrInterrupted is why a command ends that was told to stop.
var ErrInterrupted = errors.New("the command was interrupted: the node's role is changing")

// interruptible is the command under way that can be told to stop.
type interruptible struct {
	mu      sync.Mutex
	waiting int // who wants the lock and does not want to wait for a command
	cancel  context.CancelCauseFunc
}

// Interruptible is a context for a command that takes its time: it ends when somebody must have
// the engine. done is to be called at the command's end.
func (e *Engine) Interruptible() (ctx context.Context, done func()) {
	r := &e.running
	r.mu.Lock()
	defer r.mu.Unlock()
	ctx, cancel := context.WithCancelCause(context.Background())
	if r.waiting > 0 {
		cancel(ErrInterrupted)
	}
	r.cancel = cancel
	return ctx, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.cancel = nil
		cancel(nil)
	}
}

// Interrupt is Lock for who must not wait for a slow command: one that can stop is told to.
func (e *Engine) Interrupt() {
	r := &e.running
	r.mu.Lock()
	r.waiting++
	if r.cancel != nil {
		r.cancel(ErrInterrupted)
	}
	r.mu.Unlock()
	e.Lock()
	r.mu.Lock()
	r.waiting--
	r.mu.Unlock()
}
