package engine

import (
	"time"

	"github.com/redoubtdb/redoubt/node/command"
)

// Cluster clients give up quickly on TRYAGAIN and CLUSTERDOWN, or do not retry at all. So a request that can
// be neither served nor redirected yet is held: it is Postponed as under CLIENT PAUSE, and admitted again whenever the
// node's role, its slots or the view change. Nothing is locked meanwhile. A request that is held for
// cluster-hold-timeout has not run, and its connection is closed without a reply.

// errHeld is a reply only to a client that is no connection, and so cannot wait.
const errHeld command.Error = "BUSY the request's slot is being moved, or its shard has no primary; try again later"

// hold makes s wait with the command that it is about to run, or ends its conversation.
func (e *Engine) hold(s *Session) Outcome {
	c, now := &e.cluster, time.Since(e.stats.Started)
	if s.heldUntil == 0 {
		s.heldUntil = now + time.Duration(c.HoldTimeout)*time.Millisecond
	}
	if now >= s.heldUntil {
		s.over.Store(true)
		return Answered
	}
	if c.held == nil {
		c.held = map[*Session]struct{}{}
	}
	c.held[s], s.postponed = struct{}{}, true
	s.client.Sleep(e.stats.Started.Add(s.heldUntil))
	return Postponed
}

// releaseHeld has all held requests admitted again.
func (e *Engine) releaseHeld() {
	for s := range e.cluster.held {
		s.client.Wake()
	}
	clear(e.cluster.held)
}

// whileLoading decides what becomes of a command that needs the data while the node loads it.
func (e *Engine) whileLoading(s *Session, cmd *command.Command) error {
	switch {
	case !s.peer.Cluster, cmd.Flags&command.Alive != 0: // PING is the readiness check
		return errLoading
	case cmd.Group == "cluster" && !cmd.Keyspace:
		return nil
	}
	return errHeld
}

// retryWait ends the wait of b, whose mu is held, without a reply. The client runs the command again with the rest
// of its timeout, and is then redirected, held or blocked again.
func (e *Engine) retryWait(b *blockedClient) {
	e.unblock(b)
	b.over = true
	b.answer = &Answer{Batch: e.answering(time.Time{}), Retry: b.wait.Remaining(time.Now().UnixMilli())}
	b.s.client.Wake()
}

// HasClusterClients reports whether a client is connected to a cluster port. The lock is not held.
func (e *Engine) HasClusterClients() bool {
	e.lock.Lock()
	defer e.lock.Unlock()
	for s := range e.clients {
		if s.peer.Cluster && s.lastCommand != nil { // other nodes connect to that port too, and send no commands
			return true
		}
	}
	return false
}
