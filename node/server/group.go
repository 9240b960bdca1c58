package server

import (
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/node/engine"
)

// Bounds of a group. It also ends at enoughReplies. So it holds the lock no longer than one client's batch may.
const (
	// groupCommands is how many commands close a group.
	groupCommands = 32
	// groupTime is the time under the lock after which no further member starts.
	groupTime = longBatch
)

// errGrouped suspends a batch until its loop has run the group.
var errGrouped = errors.New("node: the connection waits for its group")

// group is clients of one loop that were ready together. Their batches run in order under one hold of the engine's
// lock, after all their keys were prefetched.
//
// A client joins where it would otherwise take the lock, so it has passed its own limits. Only conn.runLocked is done
// for it. Then the loop resumes it, and it checks the lease and sends its replies like any other. A member that the
// group has not reached takes the lock itself.
//
// A batch that may be slow must neither delay the members' replies nor overtake their commands. It closes the group,
// and is resumed after the members.
type group struct {
	members  []*conn
	commands int
}

// add appends a client whose batch is suspended.
func (g *group) add(c *conn) {
	g.members = append(g.members, c)
	g.commands += len(c.ends) - c.resumeAt
}

// full reports whether the group takes no more members.
func (g *group) full() bool { return g.commands >= groupCommands }

// reset empties the group and keeps its memory.
func (g *group) reset() {
	clear(g.members)
	*g = group{members: g.members[:0]}
}

// runLocked runs the members' batches, for about limit at most. The engine's lock is held.
func (g *group) runLocked(e *engine.Engine, limit time.Duration) {
	if g.commands >= engine.PrefetchFrom {
		p := e.Prefetcher()
		for _, c := range g.members {
			for i := c.resumeAt; i < len(c.ends); i++ {
				p.Add(c.session, c.command(i))
			}
		}
		p.Flush()
	}
	began, elapsed, replies := time.Now(), time.Duration(0), 0
	for _, c := range g.members {
		elapsed += c.runLocked(c.resumeAt, len(c.ends), began.Add(elapsed))
		if replies += c.w.Len(); replies >= enoughReplies || elapsed >= limit {
			return
		}
	}
}

// invitation says whether the client that a loop serves may join its group.
type invitation uint8

const (
	notInvited   invitation = iota // no other client is ready, or this one has had its place
	mayOpenGroup                   // the group is empty, and more clients are ready
	mustJoin                       // the group has members, which came first
)

// joinsGroup decides whether the batch, from command number next on, waits for the loop's group. A client joins at most
// one group in a turn.
func (c *conn) joinsGroup(next int) bool {
	d := c.driver
	if d == nil || d.invitation == notInvited {
		return false
	}
	invited := d.invitation
	d.invitation = notInvited
	c.resumeAt = next
	c.sharesLock = !c.pace.slow() && c.small(next) && c.all(next, c.srv.engine.Table(), engine.Brief)
	return c.sharesLock || invited == mustJoin
}

// joinGroup leaves the client to its loop's group.
func (c *conn) joinGroup() error {
	d, l := c.driver, c.loop
	c.driver = nil
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.driver != d:
		c.watched.Post() // the new driver may be asleep
	case c.sharesLock:
		l.group.add(c)
	default:
		l.afterGroup = c
	}
	return errParked
}

// runGroup runs the loop's group, and queues the members to be resumed. l.mu is held, and released meanwhile: the wait
// for the engine may be long enough for d to lose the loop.
func (l *loop) runGroup(d *driver) {
	g := &d.group
	*g, l.group = l.group, *g
	defer g.reset()
	limit := l.groupLimit
	l.mu.Unlock()
	d.beginTurn()
	l.engine.LockFor(false)
	g.runLocked(l.engine, limit)
	l.engine.UnlockFor(false)
	d.endTurn()
	l.mu.Lock()
	for _, c := range g.members {
		if l.driver == d {
			l.resumed.conns = append(l.resumed.conns, c.watched)
		} else {
			c.watched.Post()
		}
	}
}
