package server

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/flow"
)

// A connection reserves memory before its read buffer grows beyond its allowance. While it waits for that it does not
// read, so a read deadline cannot wake it.

// loginBuffer is the least allowance for the read buffer, so that a login never waits.
const loginBuffer = 4 << 10

const (
	// longWait is the wait without reading after which its client may have timed out.
	longWait = 500 * time.Millisecond
	// endFollows is how soon after such a request the end of the input arrives, if its client has left.
	endFollows = 2 * time.Millisecond
)

// waits is what a connection needs only once it has waited for something.
type waits struct {
	bell  chan struct{} // capacity 1: something below may have changed
	until time.Time     // see conn.Sleep
	woken atomic.Bool   // since then

	input     *flow.Ticket // for the read buffer; nil: it needs no more
	unheard   atomic.Bool  // it waits with that ticket
	overrunAt int64        // output.written when an overrun began, see overrun.go; -1: there is none
	delayed   bool         // the request that is being read has waited for longWait
}

// waiting returns the connection's waits. Only its goroutine calls it, or the engine on its behalf.
func (c *conn) waiting() *waits {
	w := c.waits.Load()
	if w == nil {
		w = &waits{bell: make(chan struct{}, 1), overrunAt: -1}
		c.waits.Store(w)
	}
	return w
}

func (w *waits) sleep(until time.Time) {
	w.until = until
	w.woken.Store(false)
}

func (w *waits) wake() {
	w.woken.Store(true)
	w.ring()
}

func (w *waits) ring() {
	select {
	case w.bell <- struct{}{}:
	default:
	}
}

func (c *conn) limits() resp.Limits { return c.srv.cfg.limits(c.session.Evictable()) }

// reserveInput precedes a read between two batches. Like the read, it ends with os.ErrDeadlineExceeded if the client
// has to move.
func (c *conn) reserveInput() error {
	return c.reserve(func() error {
		began := time.Now()
		c.reading.Store(true)
		defer func() {
			c.reading.Store(false)
			if time.Since(began) >= longWait {
				c.waiting().delayed = true
			}
		}()
		if c.mustMove() {
			c.woken.Store(true)
			return os.ErrDeadlineExceeded
		}
		return c.awaitBell(time.Time{})
	})
}

// reserveReadAhead precedes a read while a command waits. Like the read, it ends with os.ErrDeadlineExceeded when that
// command is woken.
func (c *conn) reserveReadAhead() error {
	if c.rd.Saturated() {
		return c.awaitWake()
	}
	overdrawn := c.mem.Overdrawn()
	err := c.reserve(c.awaitNews)
	if !overdrawn && c.mem.Overdrawn() && c.session.AtGate() {
		c.Wake() // its command may pass now, and all other requests wait for that
	}
	return err
}

// reserve calls wait until the read buffer may have the size that it needs.
func (c *conn) reserve(wait func() error) error {
	need := int64(c.rd.Needs())
	if need <= max(c.reserved, loginBuffer) || need <= c.srv.memory.Allowance() {
		return nil
	}
	w := c.waiting()
	if w.input == nil {
		w.input = &flow.Ticket{Wake: w.ring}
	}
	defer w.unheard.Store(false)

	more := need - max(c.reserved, int64(c.rd.Size()))
	for !c.mem.Reserve(w.input, more) {
		c.alone()
		if !w.unheard.Swap(true) {
			c.srv.engine.Flow.Waits.Add(1)
		}
		if err := wait(); err != nil {
			w.input.StepAside()
			return err
		}
	}
	c.reserved, w.input = need, nil
	return nil
}

// checkAbandoned precedes a batch. If its request has waited long to be read, the client's close is still queued behind
// it. Such a write must not run, because it could overwrite what the client has written since on another connection.
func (c *conn) checkAbandoned() error {
	w := c.waits.Load()
	if w == nil || !w.delayed || len(c.ends) == 0 {
		return nil
	}
	w.delayed = false
	return c.checkInputEnded(0)
}

// checkInputEnded follows a long wait in which the connection was not read, before command number next. It finds out
// whether the client has left meanwhile.
func (c *conn) checkInputEnded(next int) error {
	c.alone()
	c.keepRest(next)
	c.Sleep(time.Now().Add(endFollows))

	var err error
	for err == nil && c.rd.Buffered() < longCommand {
		err = c.readAhead(c.protocolErr != nil)
	}
	switch {
	case endOfInput(err):
		c.giveUp()
	case !errors.Is(err, os.ErrDeadlineExceeded):
		return err
	}
	return nil
}

// stopWaitingForInput forgets how long the connection has waited for its read buffer.
func (c *conn) stopWaitingForInput() {
	if w := c.waits.Load(); w != nil {
		w.input = nil
	}
}

// awaitWake waits like a read that gets no input.
func (c *conn) awaitWake() error {
	for {
		if err := c.awaitNews(); err != nil {
			return err
		}
	}
}

// awaitNews is awaitWake, but returns nil when the bell rings for another reason.
func (c *conn) awaitNews() error {
	w := c.waiting()
	if w.woken.Load() {
		return os.ErrDeadlineExceeded
	}
	return c.awaitBell(w.until)
}

// awaitBell returns nil when the bell rings, and os.ErrDeadlineExceeded at until, unless that is zero.
func (c *conn) awaitBell(until time.Time) error {
	var late <-chan time.Time
	if !until.IsZero() {
		late = time.After(time.Until(until))
	}
	return c.out.during(func(ctx context.Context) error {
		select {
		case <-c.waiting().bell:
			return nil
		case <-late:
			return os.ErrDeadlineExceeded
		case <-ctx.Done():
			return ctx.Err()
		}
	})
}
