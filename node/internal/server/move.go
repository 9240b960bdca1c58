package server

import (
	"encoding/json"
	"errors"
	"net"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/internal/large"
)

const (
	// moveWithin is how long a client may take for the replies that it is owed when it has to go
	// on elsewhere.
	moveWithin = 2 * time.Second
	// moveMost is how many bytes of a client that were not executed go with it.
	moveMost = 64 << 20
)

// MoveOn begins a planned hand-over: those who have come to the primary stop before their next
// command, and go on with the next one once they have their replies. It is called before writes
// are refused.
func (s *Server) MoveOn() {
	s.moving.Store(true)
	s.engine.Interrupt() // nobody begins to wait for a key meanwhile
	defer s.engine.Unlock()
	s.each(func(c *conn) {
		if c.forPrimary.Load() && c.reading.Load() {
			c.wakeToMove()
		}
	})
}

// Stay takes MoveOn back: the node is the primary again.
func (s *Server) Stay() { s.moving.Store(false) }

// EndOfTerm ends the conversations of those who have come to the primary and are still here, after
// a while if they may be moving on.
func (s *Server) EndOfTerm() {
	end := func() {
		s.each(func(c *conn) {
			if c.forPrimary.Load() {
				c.out.end(errMoved)
			}
		})
	}
	if !s.moving.Load() {
		end()
		return
	}
	s.wg.Go(func() {
		select {
		case <-time.After(moveWithin):
			if s.moving.Load() {
				end()
			}
		case <-s.ctx.Done():
		}
	})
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

// notPrimary begins the refusal of what only the primary does.
var notPrimary = []byte("-READONLY ")

// judgeRefused decides what becomes of a command that was refused with the reply from replied on. Who
// has asked to read from replicas gets it; others are misplaced, as if the command had not run. It
// returns how many commands are done.
func (c *conn) judgeRefused(replied int) int {
	if st, movable := c.session.State(); movable && st.ReadOnly {
		c.mark(0)
		return 1
	}
	c.w.B = c.w.B[:replied]
	c.misplaced = true
	return 0
}

// move ends the conversation here for the client to go on elsewhere, from command number next of the
// batch on, if there is one. What it has begun and only this node can end is lost with it.
func (c *conn) move(next int) error {
	st, movable := c.session.State()
	c.session.StopListening() // what has come until now is still sent
	if err := c.out.wait(); err != nil {
		return err
	}
	if !movable || c.framed == nil && c.moved == nil {
		return errMoved
	}
	state, err := json.Marshal(st)
	if err != nil {
		return err
	}
	rest := c.unexecuted(next)
	if c.framed != nil {
		return errors.Join(errMoved, c.framed.MoveOn(state, rest, moveMost, moveWithin))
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

// unexecuted is what the client has sent and was not run.
func (c *conn) unexecuted(next int) []byte {
	var b []byte
	for ; c.batch != nil && next < len(c.ends); next++ {
		args := c.command(next)
		b = strconv.AppendInt(append(b, '*'), int64(len(args)), 10)
		b = append(b, "\r\n"...)
		for _, a := range args {
			b = strconv.AppendInt(append(b, '$'), int64(len(a)), 10)
			b = append(large.Append(append(large.Grow(b, len(a)+64), "\r\n"...), a), "\r\n"...)
		}
	}
	return append(append(b, c.rd.Take()...), c.early...)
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
type nobody struct{ net.Conn }

func (nobody) Close() error { return nil }
