package relay

import (
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/relay/mux"
	"github.com/redoubtdb/redoubt/relay/resume"
)

// A connection waits for the budget instead of exceeding it, but only where the node is not waiting for it: before the
// first byte of a request, and while the node owes it a confirmation. None comes inside a request or a transaction, and
// the node would take a pause there for a stalled upload.

const (
	// pauseStep is the unit in which a pause is counted. A stall of this process counts as one step.
	pauseStep = 100 * time.Millisecond
	// pauseSteps is how long a pause lasts without progress. A throttled write takes less. Time without a primary does not count.
	pauseSteps = 30
	// measureFrom is the size of a read that may begin a large request although no connection uses the budget.
	measureFrom = 4 << 10
)

// pacer is the state of a connection's pauses.
type pacer struct {
	interrupt chan struct{} // closed when the goroutine that reads the client must return
	due       bool          // of that goroutine: the last read is to be followed by a pause
	writes    atomic.Uint64 // odd while a write to the client blocks

	// The connection's lock guards these.
	confirmed chan struct{} // closed by the next confirmation; nil: there is no pause
	futile    bool          // a pause has been given up since the last confirmation
}

func (p *pacer) noteConfirmation() {
	p.futile = false
	if p.confirmed != nil {
		close(p.confirmed)
		p.confirmed = nil
	}
}

// admit reserves memory if b begins a large request. It returns a claim if b must wait for that.
func (s *resumable) admit(b []byte) *claim {
	all := s.r.cfg.Resumptions
	if len(b) < measureFrom && all.shared.Load() == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ledger.Pending() {
		return nil
	}
	size := max(len(b), resume.RequestSize(b))
	if size <= ownMemory {
		return nil
	}

	s.share.until = s.ledger.Received() + uint64(size)
	if size > maxKept {
		s.share.skips = true
		return nil
	}
	s.v.says()
	c, reserved := all.reserve(int64(size))
	if reserved {
		s.share.add(int64(size))
	}
	return c
}

// add notes bytes that the budget has reserved.
func (sh *share) add(bytes int64) { sh.charged, sh.reserved = sh.charged+bytes, bytes }

// awaitTurn waits until a claim is granted, or the queue has stalled.
func (s *resumable) awaitTurn(c *claim) {
	all := s.r.cfg.Resumptions
	grants, steps := all.grants.Load(), 0
	s.pause(c.granted, func() bool {
		if now := all.grants.Load(); now != grants || !s.hasPrimary() {
			grants, steps = now, 0
		}
		steps++
		return steps < pauseSteps
	})

	if all.leave(c, steps >= pauseSteps) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.share.add(c.size)
	}
}

// mustPause reports whether the client should not be read before the next confirmation. s.mu is held.
func (s *resumable) mustPause() bool {
	return s.share.charged > 0 && !s.pacer.futile && s.r.cfg.Resumptions.crowded(&s.ledger, &s.share) && s.ledger.Owed()
}

// awaitConfirmations waits while mustPause holds, and confirmations arrive.
func (s *resumable) awaitConfirmations() {
	for p := &s.pacer; p.due; {
		s.mu.Lock()
		confirmed := make(chan struct{})
		p.confirmed, p.due = confirmed, s.mustPause()
		s.mu.Unlock()

		if p.due && !s.awaitConfirmation(confirmed) {
			s.mu.Lock()
			p.futile, p.due = true, false
			s.mu.Unlock()
		}
	}
}

// awaitConfirmation gives up early if the client takes no replies, which hold up the confirmation. It may be sending its
// whole pipeline before it reads.
func (s *resumable) awaitConfirmation(confirmed <-chan struct{}) bool {
	writes, steps := s.pacer.writes.Load(), 0
	return s.pause(confirmed, func() bool {
		before := writes
		writes = s.pacer.writes.Load()
		if s.hasPrimary() {
			steps++
		}
		return steps < pauseSteps && (writes%2 == 0 || writes != before)
	})
}

// pause reports whether done was closed before patient, which it calls after each step, returned false.
func (s *resumable) pause(done <-chan struct{}, patient func() bool) bool {
	step := time.NewTicker(pauseStep)
	defer step.Stop()
	for {
		select {
		case <-done:
			return true
		case <-s.pacer.interrupt:
			return false
		case <-step.C:
			if !patient() {
				return false
			}
		}
	}
}

// hasPrimary reports whether a link is open, and its node is not known to be silent.
func (s *resumable) hasPrimary() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		return false
	}
	stream, shared := s.open.up.(*mux.Stream)
	return !shared || stream.Heard()
}
