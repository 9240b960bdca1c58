package probe

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

// Metrics is a prometheus.Collector of a machine's probes.
type Metrics struct {
	results, failures *prometheus.CounterVec
	latency           *prometheus.HistogramVec
}

// NewMetrics returns metrics without series.
func NewMetrics() *Metrics {
	return &Metrics{
		results: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "redoubt_probe_results_total", Help: "Probes of whether a new client could write, by result. The path is endpoint (through this machine's relay) or primary (directly to each shard).",
		}, []string{"cluster", "path", "result"}),
		failures: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "redoubt_probe_failures_total", Help: "Probes with another result than ok, standby, importing or unknown.",
		}, []string{"cluster", "path"}),
		latency: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "redoubt_probe_duration_seconds", Help: "Time of a successful probe, from connecting to the answer.",
			Buckets: prometheus.ExponentialBuckets(0.002, 2, 12),
		}, []string{"cluster", "path"}),
	}
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(out chan<- *prometheus.Desc) {
	m.results.Describe(out)
	m.failures.Describe(out)
	m.latency.Describe(out)
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	m.results.Collect(out)
	m.failures.Collect(out)
	m.latency.Collect(out)
}

// Record counts the results of one period.
func (m *Metrics) Record(cluster string, c Cluster) {
	add := func(path string, r Result) {
		m.results.WithLabelValues(cluster, path, string(r.Outcome)).Inc()
		// This series starts at zero, or increase() would miss the first failure.
		if failures := m.failures.WithLabelValues(cluster, path); r.Outcome.Fails() {
			failures.Inc()
		} else if r.Outcome != insight.Unknown {
			m.latency.WithLabelValues(cluster, path).Observe(r.Took.Seconds())
		}
	}
	if c.Endpoint.Outcome != "" {
		add("endpoint", c.Endpoint)
	}
	for _, r := range c.Primaries {
		add("primary", r)
	}
}

func (m *Metrics) forget(cluster string) {
	for _, v := range []*prometheus.MetricVec{m.results.MetricVec, m.failures.MetricVec, m.latency.MetricVec} {
		v.DeletePartialMatch(prometheus.Labels{"cluster": cluster})
	}
}
