package server

import (
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
)

// What a connection's goroutine does while its client waits for a key, its turn to log in, the
// end of CLIENT PAUSE or of a hold: it reads on, so that it notices the client leave, but what arrives stays in the
// buffer. The engine wakes it by a read deadline in the past.

// longPast is such a deadline.
var longPast = time.Unix(1, 0)

// Sleep implements engine.Client. It is called by the connection's goroutine before anybody can
// wake it, who sets another deadline.
func (c *conn) Sleep(until time.Time) {
	c.waiting().sleep(until)
	c.nc.SetReadDeadline(until)
	c.deadline.Store(true)
}

// Wake implements engine.Client.
func (c *conn) Wake() {
	if w := c.waits.Load(); w != nil {
		w.wake()
	}
	if c.watched != nil {
		c.watched.SetReadDeadline(longPast) // not c.nc: a late call must not reach the next owner, see quit
		return
	}
	c.nc.SetReadDeadline(longPast)
}

// Gone implements engine.Client.
func (c *conn) Gone() bool { return c.out.ended.Load() }

// End implements engine.Client.
func (c *conn) End(err error) bool { return c.out.end(err) }

// Push implements engine.Client.
func (c *conn) Push(b []byte, seq, generation uint64) {
	if l := c.link(); l != nil {
		b = l.framePush(b)
	}
	c.out.push(b, seq, &c.srv.engine.Commits, generation)
	c.srv.evictor.checkOverflow()
}

// PushMessage implements engine.MessageConn.
func (c *conn) PushMessage(m *flow.Message, seq, generation uint64) {
	if l := c.link(); l != nil {
		var own []byte
		own, m = l.frameMessage(m)
		if len(own) > 0 {
			c.out.push(own, seq, &c.srv.engine.Commits, generation)
		}
	}
	if m != nil {
		c.out.pushMessage(m, seq, &c.srv.engine.Commits, generation)
	}
	c.srv.evictor.checkOverflow()
}

// Owe implements engine.Client.
func (c *conn) Owe() { c.out.owe() }

// Buffers implements engine.Client.
func (c *conn) Buffers() engine.Buffers {
	b := engine.Buffers{Received: c.received.Load(), Making: c.mem.Making()}
	b.Free = max(0, c.bufferSize.Load()-b.Received)
	b.Held, b.Replies = c.out.size()
	b.Total = c.mem.Input() + b.Making + max(c.mem.Unsent(), b.Held) // as in Redis, a shared message counts for each
	return b
}

// awaitServed reads on until the client that has just begun to wait is answered. next
// is the first command of the batch that has not run. unreadable: the reader has met
// bytes that are no commands. retry is the request to run before that one, if any.
func (c *conn) awaitServed(next int, unreadable bool) (retry [][]byte, _ error) {
	c.keepRest(next)
	for {
		c.awaitsClient.Store(c.session.SearchDone() == nil)
		err := c.readAhead(unreadable)
		c.awaitsClient.Store(false)
		if done := c.session.SearchDone(); done != nil && endOfInput(err) {
			err = c.awaitHalfClosed(done, nil)
		}
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) && broken.Is(broken.AbandonedRuns) {
			err = c.awaitWake()
		}
		why := engine.Woken
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			why, err = engine.Late, nil
		case err != nil:
			why = engine.Leaving
		}
		if a, over := c.session.Awake(why); over {
			if a != nil {
				retry = a.Retry
				if retry == nil && !a.Moves && endOfInput(err) {
					err = nil // the command has run, so it is answered; the next read ends the same way
				}
			}
			return retry, c.answer(a, err)
		}
	}
}

// awaitUnpaused reads on until the connection may try again to run the batch from
// command number next on.
func (c *conn) awaitUnpaused(next int, unreadable bool) error {
	c.keepRest(next)
	var err error
	for err == nil {
		if !c.session.Authenticated() && c.rd.Buffered() > strangerAhead {
			err = c.out.during(doze)
			break
		}
		err = c.readAhead(unreadable)
	}
	if endOfInput(err) && c.session.Delayed() {
		err = c.awaitHalfClosed(nil, time.After(dozeFor))
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	c.session.Resume()
	return nil
}

// awaitTurn reads on until the budget that command number next waits for may have room. The client may be unable to
// read its replies before it has sent its whole pipeline.
func (c *conn) awaitTurn(next int, unreadable bool) error {
	c.keepRest(next)
	var err error
	for err == nil && !c.halfClosed() {
		switch {
		case c.rd.Buffered() >= longCommand && c.rd.Needs() > 0 && (c.out.idle() || c.session.WaitsForLog()):
			err = c.awaitWake() // no such replies are in the way, so TCP holds the client back at no cost
		case c.rd.Saturated(), c.rd.NearLimit(): // this wait is not the client's fault, so it must not reach its limit
			err = c.awaitReader()
		default:
			err = c.readAhead(unreadable)
		}
	}
	if err == nil || endOfInput(err) {
		c.giveUp()
		if c.mustStopAt(c.command(next)) {
			return c.stopHalfClosed()
		}
		err = c.awaitWake()
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	c.session.Resume()
	return nil
}

// What a client sends behind a login that waits is not parsed, so the limits for strangers do not bound it.
const (
	strangerAhead = 64 << 10 // bytes that are read
	dozeFor       = 100 * time.Millisecond
)

// doze waits a moment without reading, and ends as a read would.
func doze(ctx context.Context) error {
	select {
	case <-time.After(dozeFor):
		return os.ErrDeadlineExceeded
	case <-ctx.Done():
		return ctx.Err()
	}
}

// readAhead reads once. Behind bytes that are no commands nothing is of interest but
// that the client leaves.
func (c *conn) readAhead(unreadable bool) error {
	if unreadable {
		_, err := c.Read(make([]byte, 512))
		return err
	}
	if err := c.reserveReadAhead(); err != nil {
		return err
	}
	err := c.rd.Fill(c)
	c.bufferSize.Store(int64(c.rd.Size()))
	return err
}

// answer sends what a client that waited is told. err, unless it is nil, ends the conversation; see hold.
func (c *conn) answer(a *engine.Answer, err error) error {
	if a == nil {
		return err
	}
	if err == nil && a.Over {
		err = errOutputLimit
	}
	if a.Retry != nil || a.Over {
		c.srv.engine.Flow.Release(a.Charged)
		a.Answered()
		return err
	}
	c.wrote, c.afterWrite = a.Wrote, 0
	if len(a.Reply) > cap(c.w.B) && len(c.w.B) == 0 {
		c.w.B = a.Reply
	} else {
		c.w.B = large.Append(c.w.B, a.Reply)
	}
	c.mark(a.Seq)
	c.confirm(a.Confirmation)
	c.adopt(a.Charged)
	free, dropped := c.hold(a.Batch, err)
	if dropped != nil {
		return dropped
	}
	if err := cmp.Or(c.flush(free), err); err != nil || !a.Moves {
		return err
	}
	return errWaitMoves
}

// errWaitMoves: the command that the client is blocked in continues on another node.
var errWaitMoves = errors.New("node: the wait continues on another node")
