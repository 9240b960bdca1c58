package health

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/control/wire"
)

var conditionsDesc = prometheus.NewDesc("redoubt_health_conditions", "Number of health conditions. A healthy installation has no series.",
	[]string{"code", "severity", "cluster", "machine"}, nil)

// Metrics is a prometheus.Collector of the last result. The zero value reports that there is none.
type Metrics struct{ last atomic.Pointer[wire.Health] }

// Set replaces the result.
func (m *Metrics) Set(h wire.Health) { m.last.Store(&h) }

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(out chan<- *prometheus.Desc) { out <- conditionsDesc }

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	h := m.last.Load()
	if h == nil || !Current(*h, time.Now()) {
		h = new(Derive(Facts{Installation: &Installation{Unreported: true}}))
	}
	counts := map[[4]string]float64{}
	for _, c := range h.Conditions {
		counts[[...]string{c.Code, string(c.Severity), c.Cluster, c.Machine}]++
	}
	for labels, n := range counts {
		out <- prometheus.MustNewConstMetric(conditionsDesc, prometheus.GaugeValue, n, labels[:]...)
	}
}
