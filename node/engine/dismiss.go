package engine

import (
	"errors"
	"time"
)

// Clients resolve a name only when they connect. So while Engine.Dismissing is set, the node closes the connections
// that need the primary region. Clients that accept stale reads stay.

const dismissGrace = 2 * time.Second

var errDismissed = errors.New("node: another region is the primary")

// dismiss marks a client that needs the primary region. The lock is held.
func (s *Session) dismiss() {
	if s.e.Dismissing.Load() && !s.e.term.logs() {
		s.ending.dismiss()
	}
}

// noteRefusal dismisses the client if err refuses a write or a current read because of the node's role.
func (s *Session) noteRefusal(err error) {
	switch err {
	case ErrStandby, ErrReadOnly, errFormerPrimaryRead, errStandbyFreshRead:
		s.dismiss()
	}
}

// Dismissed reports whether the connection ends after the replies so far. It waits up to dismissGrace for the end of a
// transaction, and until all input is answered. The client's own goroutine may ask without the lock.
func (s *Session) Dismissed(answered bool) bool {
	since, dismissed := s.ending.sinceDismissal()
	return dismissed && (answered && s.tx == nil || since > dismissGrace)
}

// DismissSubscribers closes the subscribers, except those that have sent READONLY or receive a reader's invalidations.
// The lock is held.
func DismissSubscribers(e *Engine) {
	if !e.Dismissing.Load() || e.term.logs() || e.Broker.Subscribers.Empty() {
		return
	}
	for s := range e.clients {
		if s.Subscribed() && !s.readonly && !s.redirectTarget {
			s.end(errDismissed)
		}
	}
}
