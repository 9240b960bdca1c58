package vitals

import (
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/server/roster"
)

// streak measures for how long something has been true without interruption.
type streak struct{ since time.Time }

func (s *streak) note(holds bool, now time.Time) {
	if !holds {
		s.since = time.Time{}
	} else if s.since.IsZero() {
		s.since = now
	}
}

func (s *streak) length(now time.Time) time.Duration {
	if s.since.IsZero() {
		return 0
	}
	return now.Sub(s.since)
}

// readinessMeter times a server's status. It is safe for concurrent use.
type readinessMeter struct {
	mu               sync.Mutex
	quorum, notReady streak
}

func (m *readinessMeter) note(status roster.Status, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.quorum.note(status.Quorum, now)
	m.notReady.note(status.Problem != "", now)
}

func (m *readinessMeter) report(now time.Time) *health.Readiness {
	m.mu.Lock()
	defer m.mu.Unlock()
	return &health.Readiness{QuorumFor: m.quorum.length(now), NotReadyFor: m.notReady.length(now)}
}
