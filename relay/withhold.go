package relay

import (
	"context"

	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/mux"
)

// A lost machine closes no connection, so requests would go to it for the whole failover. A PUBLISH among them may have
// run, and closes its connection. So requests are withheld while their shared link is quiet. The client is still read,
// because it may give up.

// maxWithheld is how many bytes one connection withholds. Beyond it they are sent, and flow control applies.
const maxWithheld = 1 << 20

// withhold keeps requests back if the open link is quiet, or earlier ones are withheld. s.mu is held.
func (s *resumable) withhold(l *leg, b []byte) bool {
	if l.withheld == nil {
		stream, shared := l.up.(*mux.Stream)
		if !shared {
			return false
		}
		quiet := stream.Quiet()
		if quiet == nil || quiet == l.overflowed || !l.flushed() {
			return false
		}
		l.quiet = quiet
		context.AfterFunc(quiet, s.release)
	}
	// The ledger has a copy, so its budget bounds these too.
	if n := len(l.withheld); n+len(b) > maxWithheld || n > s.ledger.Kept() {
		l.overflowed = l.quiet
		s.releaseLocked()
		return false
	}
	l.withheld = append(l.withheld, b...)
	return true
}

// release sends the requests that are withheld, if there are any. It does not block.
func (s *resumable) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.releaseLocked()
}

func (s *resumable) releaseLocked() {
	if l := s.open; l != nil && l.withheld != nil {
		s.ledger.Release()
		s.sendBacklog(l, l.withheld)
		l.withheld = nil
	}
}

// sendBacklog writes requests in a goroutine, because the node may send replies before it has read them all. No other
// requests may be in the middle of their write. s.mu is held.
func (s *resumable) sendBacklog(l *leg, backlog []byte) {
	frames, done := channel.AppendRequests(nil, s.ledger.Confirmed().Out, backlog), make(chan struct{})
	if l.resent = done; len(frames) == 0 {
		close(done)
		return
	}
	go func() {
		defer close(done)
		_ = l.out.write(frames) // the link's reader notices an error too
	}()
}

// flushed reports whether the backlog of an open link is written.
func (l *leg) flushed() bool {
	select {
	case <-l.resent:
		return true
	default:
		return false
	}
}
