package server

import (
	"time"

	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
)

const (
	// shortPipeline is up to how many commands are not worth corking the log for.
	shortPipeline = 16
	// busyAfter is how long a client waits for a slow command of somebody else before what it
	// asks for is answered aside, if that is possible.
	busyAfter = 50 * time.Millisecond
)

// execute runs the batch from command number next on under one hold of the
// engine's lock, until all ran, enough replies have gathered or enough time has
// passed, and sends their replies. It returns the number of the first that did
// not run, and what has become of the last one.
func (c *conn) execute(next int) (int, engine.Outcome, error) {
	e := c.srv.engine

	// Long batches queue among themselves first, so that a short one waits for only one or two of them.
	long := c.pace.long(func() bool { return c.small(next) && c.all(next, e.Table(), engine.Fast) })
	if long {
		c.alone() // it may stand in line for long
	} else if e.TryLock() {
		return c.executeLocked(next, false)
	}

	// INFO and ROLE must answer even while another client's command takes its time.
	if e.MayAside(c.session, c.command(next)) {
		locked := e.LockWithin(busyAfter)
		if !locked {
			return c.executeAside(next)
		}
		return c.executeLocked(next, false)
	}

	e.LockFor(long)
	return c.executeLocked(next, long)
}

// executeLocked is execute with the engine's lock, taken for long or not, which it lets go of.
func (c *conn) executeLocked(next int, long bool) (int, engine.Outcome, error) {
	c.runLocked(next, next, time.Now())
	c.srv.engine.UnlockFor(long)
	return c.respond()
}

// runLocked is the part of execute that needs the lock, and returns how long it took from now. The commands before
// number prefetched need no prefetching. respond must follow.
func (c *conn) runLocked(next, prefetched int, now time.Time) time.Duration {
	e := c.srv.engine
	if c.Gone() { // evicted, most likely, while it waited
		c.executed = execution{unanswered: true, next: next, err: c.out.over()}
		return 0
	}

	b := e.Begin(now)
	b.Cork(c.inLongPipeline(next))

	var (
		ran       engine.Ran
		confirmed engine.Confirmation
		err       error
		lastReply int // where the last command's reply begins
		upToWrite int // the replies up to that of the last write, in bytes
	)
	l := c.link()
	more := !c.mustMove() // a planned failover may have begun while we waited for the lock
	for more && next < len(c.ends) {
		if next == prefetched && len(c.ends)-next >= engine.PrefetchFrom {
			prefetched = c.prefetch(next)
		}

		lastReply = len(c.w.B)
		if l == nil {
			ran, err = e.Run(c.session, c.w, c.command(next))
		} else {
			ran, confirmed, err = l.resumable.Run(c.w, c.command(next), c.offsets[next], l.frames.Acked())
		}
		if ran.Wrote {
			c.wrote, upToWrite = true, c.w.Len()
		}
		if ran.Outcome.Pending() {
			break // it has not run, so next stays on it
		}

		next++
		if err == nil && c.w.Over {
			err = errOutputLimit
		}
		if err != nil {
			break
		}

		// Note which commit the reply waits for. That of a blocked command is still to come.
		if ran.Outcome == engine.Answered || len(c.w.B) > lastReply {
			c.mark(ran.Seq)
			if l != nil {
				c.confirm(confirmed)
			}
		}
		more = ran.Outcome == engine.Answered && c.mayKeepLock(b, ran.Slow)
	}

	if c.session.ListensToPrimary() {
		c.forPrimary.Store(true)
	}

	// The replies are charged under the lock, so that the next client's command is admitted with them counted.
	c.afterWrite = c.w.Len() - upToWrite
	c.mem.MakesWrite(upToWrite > flow.SmallReplies)
	c.weigh()

	// The log stays corked only if the rest of the pipeline can run at once.
	b.Cork(ran.Outcome == engine.Answered && c.inLongPipeline(next))
	took := b.End(c.session)
	c.pace.note(took)
	c.executed = execution{unanswered: true, batch: b, next: next, last: ran, lastReply: lastReply, err: err}
	return took
}

// mayKeepLock reports whether the next command may run under the same hold of the lock. slow describes the last one.
func (c *conn) mayKeepLock(b engine.Batch, slow bool) bool {
	switch {
	case c.session.Over():
		return false
	case c.hasEnoughReplies():
		return false
	case !c.w.Complete(): // its large strings are copied without the lock, see complete
		return false
	case !b.More(slow): // the term has changed, or other clients have waited long enough
		return false
	case c.mustMove(), c.halfClosed(): // advance decides about each further command
		return false
	}
	return true
}

// hasEnoughReplies reports whether the batch's replies should be sent before another command runs.
func (c *conn) hasEnoughReplies() bool {
	n := int64(len(c.w.B))
	return n >= enoughReplies || (n > flow.SmallReplies && n >= c.srv.memory.BatchReplies())
}

// inLongPipeline reports whether the client has sent more, from command number next on, than runs while the log's
// goroutine wakes up.
func (c *conn) inLongPipeline(next int) bool {
	return len(c.ends)-next > shortPipeline || c.rd.Buffered() > 0
}

// prefetch prefetches the keys of some commands from number next on, and returns the first that it has left out.
func (c *conn) prefetch(next int) int {
	p := c.srv.engine.Prefetcher()
	for end := min(len(c.ends), next+engine.PrefetchAtOnce); next < end; next++ {
		p.Add(c.session, c.command(next))
	}
	p.Flush()
	return next
}

// executeAside answers one command while another client's takes its time.
func (c *conn) executeAside(next int) (int, engine.Outcome, error) {
	e := c.srv.engine
	if !e.Aside(c.session, c.w, c.command(next)) {
		e.LockFor(false)
		return c.executeLocked(next, false)
	}
	c.mark(0)
	if l := c.link(); l != nil {
		c.confirm(l.resumable.RanAside(c.offsets[next], c.w.B))
	}
	return next + 1, engine.Answered, c.sendUnjudged()
}
