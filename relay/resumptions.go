package relay

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/relay/resume"
)

// Resumptions is the memory budget and the metrics that the resumable connections of a process share.
type Resumptions struct {
	budget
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
