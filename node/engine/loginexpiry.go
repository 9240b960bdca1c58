package engine

import (
	"errors"
	"time"
)

const (
	// LoginLifetime is how long a connection lasts after its last login with a token, as in MemoryDB.
	LoginLifetime = 12 * time.Hour
	// loginNotice is how long before that a connection begins to end after its next replies, so that none is lost.
	loginNotice = 10 * time.Second
	// loginGrace is how long after that a connection may take for replies that it is still owed.
	loginGrace = 30 * time.Second
)

var errLoginExpired = errors.New("node: the connection's login with a token has expired")

// limitLogin sets the deadline of the session's login in Unix seconds. 0 is none.
func (s *Session) limitLogin(until int64) {
	s.loginUntil = until
	if first := s.e.firstLoginEnd.Load(); until != 0 && (first == 0 || until < first) {
		s.e.firstLoginEnd.Store(until)
	}
}

// EndExpiredLogins closes the connections whose login has reached its deadline. It must be called every few seconds.
// The lock is not held.
func EndExpiredLogins(e *Engine) {
	now := e.Clock.Now()
	noticed := func(until int64) bool { return until != 0 && !now.Add(loginNotice).Before(time.Unix(until, 0)) }
	if !noticed(e.firstLoginEnd.Load()) {
		return
	}

	e.lock.Lock()
	defer e.lock.Unlock()
	e.firstLoginEnd.Store(0)
	for s := range e.clients {
		s.limitLogin(s.loginUntil)
		if !noticed(s.loginUntil) {
			continue
		}

		s.ending.dismiss()
		overdue := now.Sub(time.Unix(s.loginUntil, 0))
		if overdue >= loginGrace || overdue >= 0 && !s.isOwedReplies() {
			s.end(errLoginExpired)
		}
	}
}

// isOwedReplies reports whether closing the connection now could lose a reply.
func (s *Session) isOwedReplies() bool {
	if t := s.e.term; t != nil && s.wrote > t.Committed() {
		return true
	}
	return s.client != nil && s.client.Buffers().Replies > 0
}
