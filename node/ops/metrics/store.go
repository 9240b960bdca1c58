package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/s3segments"
)

// storeMetrics are the Prometheus metrics of a process's object store.
type storeMetrics struct {
	requests       *prometheus.HistogramVec
	errors         *prometheus.CounterVec
	sent, received prometheus.Counter
	sealSeconds    prometheus.Histogram
	sealedBytes    prometheus.Counter
}

// NewStore registers the metrics of an object store; its result goes into
// s3segments.Config.
func NewStore(r prometheus.Registerer) s3segments.Observer {
	buckets := prometheus.ExponentialBuckets(1e-3, 2, 16) // 1 ms to 33 s
	m := &storeMetrics{
		requests:    prometheus.NewHistogramVec(prometheus.HistogramOpts{Namespace: namespace, Name: "s3_request_seconds", Help: "Latency of each attempt at a request to object storage.", Buckets: buckets}, []string{"op"}),
		errors:      prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: namespace, Name: "s3_errors_total", Help: "Failed attempts at requests to object storage."}, []string{"op"}),
		sealSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{Namespace: namespace, Name: "seal_seconds", Help: "Time from building a segment to the head being trimmed.", Buckets: buckets}),
		sealedBytes: prometheus.NewCounter(prometheus.CounterOpts{Namespace: namespace, Name: "sealed_bytes_total", Help: "Bytes of segments uploaded."}),
	}
	transferred := prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: namespace, Name: "s3_transferred_bytes_total", Help: "Bytes of objects sent to or received from object storage."}, []string{"direction"})
	m.sent, m.received = transferred.WithLabelValues("sent"), transferred.WithLabelValues("received")
	r.MustRegister(m.requests, m.errors, transferred, m.sealSeconds, m.sealedBytes)
	return m
}

// Request observes one attempt.
func (m *storeMetrics) Request(op string, d time.Duration, err error) {
	m.requests.WithLabelValues(op).Observe(d.Seconds())
	if err != nil {
		m.errors.WithLabelValues(op).Inc()
	}
}

// Transferred implements s3segments.ByteObserver.
func (m *storeMetrics) Transferred(_ string, sent, received int64) {
	m.sent.Add(float64(sent))
	m.received.Add(float64(received))
}

// Sealed observes a segment.
func (m *storeMetrics) Sealed(_ uint64, bytes int64, d time.Duration) {
	m.sealSeconds.Observe(d.Seconds())
	m.sealedBytes.Add(float64(bytes))
}
