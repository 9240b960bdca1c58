package relay

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/node/internal/forward/resume"
)

// Limits of what is kept for resumption. A connection beyond one is forwarded as usual, but is not resumable until
// the primary has caught up with it.
const (
	// maxKept is how many unconfirmed bytes one connection keeps.
	maxKept = 4 << 20
	// ownMemory is what each connection may use whatever the others do. The number of clients bounds its total.
	ownMemory = 16 << 10
	// sharedMemory is what all connections of a process may use beyond that.
	sharedMemory = 64 << 20
)

// Resumptions is the memory budget and the metrics that the resumable connections of a process share.
type Resumptions struct {
	shared  atomic.Int64 // bytes of sharedMemory in use
	resumed prometheus.Counter
	closed  *prometheus.CounterVec
}

// NewResumptions registers the metrics, unless r is nil.
func NewResumptions(r prometheus.Registerer) *Resumptions {
	s := &Resumptions{
		resumed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "redoubt_forwarded_resumed_total", Help: "Times that a forwarded connection was resumed after its link to the primary broke.",
		}),
		closed: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "redoubt_forwarded_closed_total", Help: "Forwarded connections that were closed because they could not be resumed.",
		}, []string{"reason"}),
	}
	for _, why := range resume.Failures() {
		s.closed.WithLabelValues(string(why))
	}
	if r != nil {
		r.MustRegister(s.resumed, s.closed, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "redoubt_forwarded_buffer_bytes", Help: "Memory for unconfirmed requests and replies beyond 16 KiB per connection; at most 64 MiB.",
		}, func() float64 { return float64(s.shared.Load()) }))
	}
	return s
}

// charge applies the limits to a ledger that has changed. It takes and returns the ledger's share of the budget.
func (s *Resumptions) charge(l *resume.Ledger, had int64) int64 {
	needs := int64(max(0, l.Memory()-ownMemory))
	if needs == 0 && had == 0 {
		return 0
	}
	if total := s.shared.Add(needs - had); l.Kept() <= maxKept && (needs <= had || total <= sharedMemory) {
		return needs
	}
	l.Forget(ownMemory)
	s.shared.Add(-needs)
	return 0
}
