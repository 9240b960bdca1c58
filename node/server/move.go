package server

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/resume"
)

const (
	// moveWithin is how long a client may take for the replies that it is owed when it has to go
	// on elsewhere, unless one is to a write.
	moveWithin = 2 * time.Second
	// moveMost is how many bytes of a client that were not executed go with it.
	moveMost = 64 << 20
	// loginKeyWithin is how long a client that has to move waits for a starting node to reach etcd.
	loginKeyWithin = 10 * time.Second
)

// MoveOn begins a planned failover. The engine stops writing. Clients that follow the primary stop
// before their next command, and continue with the next primary once they have their replies.
func (s *Server) MoveOn() {
	s.engine.Interrupt()
	defer s.engine.Unlock()
	s.engine.StopWriting() // first: subscribers can move only once the term has its last message
	s.moving.Store(true)
	s.each(func(c *conn) {
		if c.forPrimary.Load() && c.reading.Load() {
			c.wakeToMove()
		}
	})
}

// Stay takes MoveOn back: the node is the primary again.
func (s *Server) Stay() {
	s.terms.Add(1)
	s.moving.Store(false)
}

// EndOfTerm ends the conversations of those who have come to the primary and are still here, after
// a while if they may be moving on.
func (s *Server) EndOfTerm() {
	if !s.moving.Load() {
		s.endPrimarysClients(errMoved, false)
		return
	}

	term := s.terms.Load()
	stillOverAfter := func(d time.Duration) bool {
		select {
		case <-time.After(d):
			return s.terms.Load() == term // the clients of a later term have a deadline of their own
		case <-s.ctx.Done():
			return false
		}
	}
	s.wg.Go(func() {
		// The next primary cannot repeat every large reply, so a worker that still reads its job gets more time here.
		if !stillOverAfter(moveWithin) || !s.endPrimarysClients(errMoved, true) {
			return
		}
		if stillOverAfter(flow.WritePatience - moveWithin) {
			s.endPrimarysClients(errMovedLate, false)
		}
	})
}

// errMovedLate: the client did not read the reply to a write in time after a planned failover.
var errMovedLate = fmt.Errorf("%w, and the client has not read its replies", errMoved)

// endPrimarysClients closes those that have come to the primary, and reports whether it has spared any for their writes.
func (s *Server) endPrimarysClients(why error, spareWrites bool) (spared bool) {
	s.each(func(c *conn) {
		switch {
		case !c.forPrimary.Load():
		case spareWrites && c.mayLoseWrite():
			spared = true
		default:
			c.out.end(why)
		}
	})
	return spared
}

// wakeToMove ends the reading of a client that says nothing.
func (c *conn) wakeToMove() {
	c.woken.Store(true)
	c.deadline.Store(true)
	c.Wake()
}

// Moving tells whether those who have come to the primary are to go on elsewhere.
func (s *Server) Moving() bool { return s.moving.Load() }

// mustMove tells whether the client has to go on elsewhere.
func (c *conn) mustMove() bool { return c.forPrimary.Load() && c.srv.moving.Load() }

// move ends the conversation here for the client to continue on another node, from command number
// next of the batch on, if there is one. A client that cannot is closed once it has its replies.
func (c *conn) move(next int) error {
	c.alone()
	c.session.LeaveGate()
	c.stopWaitingForInput()
	if c.batch != nil && c.gaveUp {
		return c.stopHalfClosed() // the next primary would not know that the client has left, and would run its writes
	}
	if c.rd.Discarding() { // the next primary would take the rest of the request for commands
		return errors.Join(errMoved, c.out.wait())
	}
	l := c.link()
	if l != nil {
		if c.srv.engine.Resumables.End(&l.resumable); !l.resumable.MayMove() {
			return errors.Join(errMoved, c.out.wait()) // the relay resumes at the next primary
		}
	}
	c.srv.awaitLoginKey()
	d, refusal := c.session.Leave(c.carrier())
	if err := c.out.wait(); err != nil {
		return err
	}
	if refusal != nil && l != nil {
		return errors.Join(refusal, engine.Refusal(resume.SessionState))
	}
	if refusal != nil || !c.forwarded && c.moved == nil {
		return errors.Join(errMoved, refusal)
	}
	state, err := c.encodeState(d.State)
	if err != nil {
		return err
	}
	rest := c.unexecuted(d.Commands, next)
	if l != nil {
		return errors.Join(errMoved, channel.MoveOnResumable(c.nc, &l.frames, state, rest, c.moveLimit(), moveWithin))
	}
	if c.forwarded {
		framed := channel.Framed{Conn: c.nc}
		return errors.Join(errMoved, framed.MoveOn(state, rest, c.moveLimit(), moveWithin))
	}
	nc, err := c.quit()
	if err != nil {
		return err
	}
	if err := nc.SetReadDeadline(time.Time{}); err != nil {
		return err
	}
	moved := c.moved
	c.onward = func() { moved(nc, state, rest) }
	return errMoved
}

// carrier returns the channel key of the process that holds the client's connection.
func (c *conn) carrier() string {
	if !c.forwarded {
		return c.srv.nodes.Key
	}
	if c.fromSidecar() {
		return engine.Sidecar
	}
	return channel.PeerKey(c.peerState())
}

// awaitLoginKey waits until a node that has just started can prove its clients' logins.
func (s *Server) awaitLoginKey() {
	if s.engine.Role() != engine.Loading {
		return
	}
	select {
	case <-s.engine.LoginKey.Known():
	case <-time.After(loginKeyWithin):
	case <-s.ctx.Done():
	}
}

// unexecuted is first, followed by what the client has sent and was not run.
func (c *conn) unexecuted(first [][][]byte, next int) []byte {
	var b []byte
	for _, args := range first {
		b = appendRequest(b, args)
	}
	for ; c.batch != nil && next < len(c.ends); next++ {
		b = appendRequest(b, c.command(next))
	}
	return append(append(b, c.rd.Take()...), c.early...)
}

// appendRequest appends a command as a client sends it.
func appendRequest(b []byte, args [][]byte) []byte {
	b = strconv.AppendInt(append(b, '*'), int64(len(args)), 10)
	b = append(b, "\r\n"...)
	for _, a := range args {
		b = strconv.AppendInt(append(b, '$'), int64(len(a)), 10)
		b = append(large.Append(append(large.Grow(b, len(a)+64), "\r\n"...), a), "\r\n"...)
	}
	return b
}

// detach ends the sending and leaves the connection to whoever serves the client next.
func (o *output) detach() {
	o.mu.Lock()
	if o.err == nil {
		o.nc = nobody{}
		o.fail(errMoved)
	}
	o.mu.Unlock()
	o.close()
}

// nobody is the connection of an output that has none any more.
type nobody struct{ atOnce }

func (nobody) Close() error { return nil }
