package server

import "errors"

// A client whose read must not be stale waits for its ticket (engine.Behind). Nothing is read from it
// meanwhile: the ticket would be too old for that, and the wait is bounded. A loop does not leave it a
// goroutine, which would be one for every read: the batch stays with the connection, and the loop
// comes back to it when the ticket is called.

// errSuspended: the batch is to go on when the client's ticket is called.
var errSuspended = errors.New("node: the connection waits for its ticket")

// awaitFresh waits until the batch may go on from command number next, or has a loop suspend it.
func (c *conn) awaitFresh(next int) error {
	if c.driver == nil {
		return c.out.during(c.session.Ticket().Wait)
	}
	c.resumeAt = next
	return errSuspended
}

// suspend leaves the client to its loop until its ticket is called.
func (c *conn) suspend() error {
	c.driver.wrote = true // the goroutine that asks etcd is what it waits for
	c.driver = nil
	c.session.Ticket().Then(c.watched.Post)
	return errParked
}
