package s3segments

import (
	"context"
	"time"
)

// patience is how long a segment may take before writers stop waiting for it. It is below the time after which
// Redis clients commonly give up: a refusal tells them more than a timeout.
const patience = 2 * time.Second

// Advancing tells whether it is worth waiting for room in the head: a whole segment is being sealed, and that has
// neither failed nor taken long.
func (s *Sealer) Advancing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.patienceLeft() > 0
}

// WaitSegment blocks while the Sealer is Advancing, until one more segment has left the head. Its only
// error is ctx's cause.
func (s *Sealer) WaitSegment(ctx context.Context) error {
	s.mu.Lock()
	left, changed := s.patienceLeft(), s.changed
	s.mu.Unlock()
	timer := time.NewTimer(left)
	defer timer.Stop()
	select {
	case <-changed:
	case <-timer.C:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
}

// patienceLeft is for how long the Sealer is Advancing if nothing changes. The caller has the lock.
func (s *Sealer) patienceLeft() time.Duration {
	if s.failed != nil || s.stopped != nil || s.backlog.bytes < s.limits.size {
		return 0
	}
	return s.limits.patience - time.Since(s.movedAt)
}
