package fresh

import (
	"context"
	"time"
)

// Ticket is one client's place at a gate. Its holder waits for it once, by Wait or Then, and may
// look at it after that: it does not change any more.
type Ticket struct {
	g        *Gate // whose mu guards the rest
	taken    time.Time
	request  uint64 // the first whose answer counts
	tail     uint64
	answered bool
	called   bool
	err      error
	then     func()
}

// Covers tells whether data that is at entry applied has all that was committed when the ticket
// was taken. It is asked as the data is read, which may have been replaced since the ticket was called.
func (t *Ticket) Covers(applied uint64) bool { return t.answered && applied >= t.tail }

// Err is why the ticket was refused; nil: it was not.
func (t *Ticket) Err() error { return t.err }

// Then runs f once the ticket is called, which may be now. f must not wait, nor use the gate.
func (t *Ticket) Then(f func()) {
	t.g.mu.Lock()
	defer t.g.mu.Unlock()
	if t.called {
		f()
		return
	}
	t.then = f
}

// Wait blocks until the ticket is called. The error is that of ctx.
func (t *Ticket) Wait(ctx context.Context) error {
	called := make(chan struct{})
	t.Then(func() { close(called) })
	select {
	case <-called:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (t *Ticket) call(err error) {
	t.called, t.err = true, err
	if err != nil {
		t.g.stats.Refused++
	}
	if t.then != nil {
		t.then()
	}
}
