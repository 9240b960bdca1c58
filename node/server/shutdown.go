package server

import (
	"net"
	"time"
)

const (
	// shutdownPatience is how long a node that exits waits for clients to read the replies to their writes. With the
	// failover, that fits into the 30 s after which an agent or Kubernetes kills it.
	shutdownPatience = 20 * time.Second
	shutdownPoll     = 10 * time.Millisecond
)

// Drain closes the clients and accepts no more. It blocks while the node has something that no other can deliver: the
// replies to committed writes, and messages that a new primary may ask for. It precedes Close, so that the other clients
// need not wait for that before they reconnect elsewhere.
func (s *Server) Drain() {
	resendUntil := time.Now().Add(s.engine.Broker.Feeds.ResendTime())
	s.onlyFeeds.Store(true)

	owed := map[*conn]bool{}
	s.each(func(c *conn) {
		if s.moving.Load() && c.mayLoseWrite() {
			owed[c] = true
		} else {
			c.out.end(net.ErrClosed)
		}
	})
	s.awaitReaders(owed)
	time.Sleep(time.Until(resendUntil))
}

// awaitReaders closes each of these clients once it has the replies to its writes, or after shutdownPatience.
func (s *Server) awaitReaders(owed map[*conn]bool) {
	deadline := time.Now().Add(shutdownPatience)
	for len(owed) > 0 {
		time.Sleep(shutdownPoll)
		late := time.Now().After(deadline)
		still := map[*conn]bool{}
		s.each(func(c *conn) {
			switch {
			case !owed[c]:
			case late:
				c.out.end(errMovedLate)
			case c.mustMove(), c.mayLoseWrite(): // one that has come to the primary leaves by itself
				still[c] = true
			default:
				c.out.end(net.ErrClosed)
			}
		})
		owed = still
	}
}
