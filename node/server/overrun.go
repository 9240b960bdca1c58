package server

import (
	"os"
	"time"

	"github.com/redoubtdb/redoubt/node/flow"
)

// A client that sends its whole pipeline before it reads deadlocks with the node once its replies have filled the
// budget, and its further requests have reached their limit. To evict it would lose the replies to its writes, such as
// popped jobs. So the rest of its pipeline is refused with short errors, until it starts to read.

// overrunAfter is how long such a client must have read nothing. It is well below flow.Patience.
const overrunAfter = flow.Patience / 2

// awaitReader is awaitWake for a connection that may not be read any further. It begins an overrun if the client takes
// none of its replies, and returns nil if it has taken some.
func (c *conn) awaitReader() error {
	w, written, unread := c.waiting(), c.out.written.Load(), c.out.unreadSize()
	until := time.Now().Add(overrunAfter)
	for err := error(nil); err != os.ErrDeadlineExceeded; {
		if w.woken.Load() {
			return os.ErrDeadlineExceeded
		}
		if err = c.awaitBell(until); err != nil && err != os.ErrDeadlineExceeded {
			return err
		}
	}
	if unread == 0 || !c.mem.OverShare() || c.out.written.Load() != written || !c.mayOverrun() {
		return nil
	}
	w.overrunAt = written
	c.session.SetOverrun(true)
	return os.ErrDeadlineExceeded
}

// mayOverrun reports whether the errors still fit. If not, the client waits, and is evicted unless it reads.
func (c *conn) mayOverrun() bool {
	limit := c.srv.cfg.ClientMemory()
	return c.srv.memory.Replies() < flow.Overflow(limit)-limit/2
}

// checkOverrun ends an overrun once the client reads.
func (c *conn) checkOverrun() {
	w := c.waits.Load()
	if w == nil || w.overrunAt < 0 || c.out.written.Load() == w.overrunAt && c.mayOverrun() {
		return
	}
	w.overrunAt = -1
	c.session.SetOverrun(false)
}
