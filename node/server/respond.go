package server

import (
	"cmp"
	"errors"

	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
)

// respond is the part of execute after the lock: it checks the lease, and sends or holds the replies.
func (c *conn) respond() (int, engine.Outcome, error) {
	b, next, ran, err := c.executed.batch, c.executed.next, c.executed.last, c.executed.err
	if err == nil && !c.w.Complete() {
		err = c.complete()
	}
	if err != nil {
		// The connection ends without the last command's reply.
		c.dropReplies(c.executed.lastReply)
		c.out.mute() // an invalidation would confirm the dropped reply
	}
	c.executed, c.atGate = execution{}, ran.AtGate
	if ran.Outcome == engine.Foreign {
		c.srv.warnCrossProtocol(c)
	}

	// If the first command has to wait, nothing has run. An expired lease is then no reason to close the connection.
	if (ran.Held || ran.AtGate) && len(c.marks) == 0 {
		b = b.WithoutReplies()
	}
	free, dropped := c.hold(b, err)

	// The loop lets the log's goroutine go first if replies wait for it, see loop.next.
	if d := c.driver; d != nil {
		if free < len(c.w.B) {
			d.wrote = true
		} else {
			d.answered += next
		}
	}
	if dropped != nil {
		return next, ran.Outcome, dropped
	}

	// Even after an error, a resumable link gets the replies before it.
	flushErr := c.flush(free)
	return next, ran.Outcome, cmp.Or(flushErr, err)
}

// complete puts the large strings into the last reply. Neither the lock nor the clients of a loop wait for that.
func (c *conn) complete() error {
	c.alone()
	end, counted := len(c.w.B), c.w.Len()
	c.w.Fill()
	if c.w.Over {
		return errOutputLimit
	}
	if l := c.link(); l != nil {
		l.resumable.Skip(len(c.w.B) - counted)
		if n := len(c.confirmations); n > 0 && c.confirmations[n-1].end == end {
			c.confirmations[n-1].end = len(c.w.B)
		}
	}
	c.marks[len(c.marks)-1].end = len(c.w.B)
	c.weigh()
	return nil
}

// hold judges the replies of what was executed, and holds back those that wait. It returns how
// much may be written at once, or why they are dropped. closing, unless it is nil, ends the connection after these
// replies. A resumable link still gets them, except at the end of the term, when the next primary answers.
func (c *conn) hold(b engine.Batch, closing error) (free int, _ error) {
	defer b.Answered()
	if closing != nil && (c.link() == nil || errors.Is(closing, engine.ErrLost)) {
		if c.wrote {
			c.out.dropWrite()
		}
		return 0, closing
	}

	// The lease is checked after the commands have run. If it still stands, no other primary existed when they read.
	if err := b.Judge(); err != nil {
		return 0, err
	}
	return c.take(b.Generation())
}

// take gives the batch's replies to the output, see output.take.
func (c *conn) take(generation uint64) (free int, _ error) {
	if l := c.link(); l != nil {
		if confirmed := c.frame(); confirmed > 0 {
			defer l.resumable.Handed(confirmed)
		}
	}
	upToWrite := 0
	if c.wrote {
		upToWrite = max(len(c.w.B)-c.afterWrite, 1)
	}
	return c.out.take(c.w.B, c.marks, &c.srv.engine.Commits, generation, upToWrite)
}

// flush writes the replies that need not wait. The memory of large
// ones goes with them.
func (c *conn) flush(free int) error {
	err := c.out.flush(c.w.B[:free])
	sent := len(c.w.B)
	if sent > maxBatchReply {
		c.out.recycle(c.w.Detach())
	}
	c.w.B, c.marks = c.w.B[:0], c.marks[:0]
	c.wrote = false
	if sent > flow.SmallReplies {
		c.weigh()
	}
	c.mem.MakesWrite(false)
	return err
}

// sendUnjudged sends replies that depend on no data.
func (c *conn) sendUnjudged() error {
	free, err := c.take(0)
	if err != nil {
		return err
	}
	return c.flush(free)
}

// sent implements outputOwner.
func (c *conn) sent(bytes int) {
	c.srv.Stats.NetOutput.Add(uint64(bytes))
	c.srv.Stats.Writes.Add(1)
}
