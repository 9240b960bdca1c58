package token

import (
	"context"
	"math"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics publishes when each valid token was created and when it expires, so that an alert can warn in time.
// Update is for one goroutine.
type Metrics struct {
	created, expires *prometheus.GaugeVec
	published        map[string]bool // by token ID
}

// NewMetrics returns metrics without any series.
func NewMetrics() *Metrics {
	gauge := func(name, help string) *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, []string{"token", "role"})
	}
	return &Metrics{
		created: gauge("redoubt_control_token_created_seconds", "Unix time at which each valid API token was created."),
		expires: gauge("redoubt_control_token_expires_seconds", "Unix time at which each valid API token expires; +Inf if it never does."),
	}
}

// Collectors returns what must be registered.
func (m *Metrics) Collectors() []prometheus.Collector {
	return []prometheus.Collector{m.created, m.expires}
}

// Update reads the tokens. The series of expired and revoked tokens are removed.
func (m *Metrics) Update(ctx context.Context, s *Store) error {
	all, err := s.List(ctx)
	if err != nil {
		return err
	}
	valid := map[string]bool{}
	for _, t := range all {
		if s.expired(&t) {
			continue
		}
		expires := math.Inf(1)
		if !t.Expires.IsZero() {
			expires = float64(t.Expires.Unix())
		}
		valid[t.ID] = true
		m.created.WithLabelValues(t.ID, string(t.Role)).Set(float64(t.Created.Unix()))
		m.expires.WithLabelValues(t.ID, string(t.Role)).Set(expires)
	}
	for id := range m.published {
		if !valid[id] {
			m.created.DeletePartialMatch(prometheus.Labels{"token": id})
			m.expires.DeletePartialMatch(prometheus.Labels{"token": id})
		}
	}
	m.published = valid
	return nil
}
