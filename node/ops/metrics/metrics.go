// Package metrics exports a node's Prometheus metrics. docs/reference/metrics.md is generated from them.
//
// The node reports events, such as commits, as they happen. Everything else is read through Env during a scrape,
// which never waits for the engine.
package metrics

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/internal/mem/arena"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/wal"
)

const namespace = "redoubt"

// Metrics are the node's Prometheus metrics. It observes appends and requests to
// etcd; what can be read at any time is read when it is scraped.
type Metrics struct {
	Slots Slots

	commitLatency prometheus.Histogram
	groupUnits    prometheus.Histogram
	groupBytes    prometheus.Histogram
	etcdRequests  *prometheus.HistogramVec
	etcdErrors    *prometheus.CounterVec
	headEntries   prometheus.Gauge
}

// OfNode returns a registerer that adds the labels of a node.
func OfNode(r prometheus.Registerer, cluster, nodeID string) prometheus.Registerer {
	return prometheus.WrapRegistererWith(prometheus.Labels{"cluster": cluster, "node": nodeID}, r)
}

// New registers the metrics of a node.
func New(r prometheus.Registerer, cfg Config, env Env) *Metrics {
	r = OfNode(r, cfg.Cluster, cfg.NodeID)
	const ns = namespace
	latency := prometheus.ExponentialBuckets(100e-6, 2, 16) // 0.1 ms to 3.3 s
	m := &Metrics{
		commitLatency: prometheus.NewHistogram(prometheus.HistogramOpts{Namespace: ns, Name: "commit_latency_seconds", Help: "Latency of an append, from the request to the etcd quorum's acknowledgement.", Buckets: latency}),
		groupUnits:    prometheus.NewHistogram(prometheus.HistogramOpts{Namespace: ns, Name: "commit_group_units", Help: "Commands and transactions committed by one append.", Buckets: prometheus.ExponentialBuckets(1, 2, 13)}),
		groupBytes:    prometheus.NewHistogram(prometheus.HistogramOpts{Namespace: ns, Name: "commit_group_bytes", Help: "Payload bytes committed by one append, uncompressed.", Buckets: prometheus.ExponentialBuckets(64, 4, 10)}),
		etcdRequests:  prometheus.NewHistogramVec(prometheus.HistogramOpts{Namespace: ns, Name: "etcd_request_seconds", Help: "Latency of requests to etcd.", Buckets: latency}, []string{"op"}),
		etcdErrors:    prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: ns, Name: "etcd_errors_total", Help: "Failed requests to etcd. They are retried."}, []string{"op"}),
		headEntries:   prometheus.NewGauge(prometheus.GaugeOpts{Namespace: ns, Name: "head_entries", Help: "Entries of the log that are in etcd, as this primary counts them."}),
	}
	r.MustRegister(m.commitLatency, m.groupUnits, m.groupBytes, m.etcdRequests, m.etcdErrors, m.headEntries)
	read := readings{r}
	registerUsage(env, read)
	registerShard(cfg, env, read)
	registerVerification(env.Verification, read)
	m.Slots.register(read)
	gauge, counter := read.gauge, read.counter
	gauge("head_bytes", "Bytes of the log head in etcd; 0 on a replica.", func() float64 { return float64(env.Term().HeadBytes) })
	gauge("encryption_data_key", "Generation of the data key that the log is encrypted with, as far as this node knows; 0 if the log is not encrypted.", func() float64 { return float64(env.DataKey()) })
	gauge("head_limit_bytes", "Size limit of the log head in bytes.", func() float64 { return float64(cfg.HeadLimit) })
	gauge("lease_left_seconds", "Time until the primary's lease expires by its own clock; 0 on a replica.", func() float64 { return env.Term().LeaseLeft.Seconds() })
	gauge("append_queue_bytes", "Payload bytes executed and not committed.", func() float64 { return float64(env.Term().QueuedBytes) })
	gauge("append_depth", "Appends that may be in flight at once; 0 on a replica.", func() float64 { return float64(env.Term().Depth) })
	gauge("seal_lag_entries", "Committed entries that are not yet sealed to object storage.", func() float64 { return float64(env.Term().Unsealed) })
	gauge("sealed_log_missing_entries", "Entries that were trimmed from etcd and are missing from object storage.", func() float64 { return env.Term().Missing })
	gauge("sealed_log_gap", "1 on the primary from a loss of log entries until an operator acknowledges it.", func() float64 {
		if env.Term().Gap {
			return 1
		}
		return 0
	})
	gauge("role", "1 on the primary, 0 on a replica, -1 while loading.", func() float64 {
		switch env.Role() {
		case engine.Primary:
			return 1
		case engine.Replica:
			return 0
		}
		return -1
	})
	gauge("applied_seq", "Sequence number of the last committed entry that this node has applied.", func() float64 { return float64(env.Applied()) })
	gauge("replication_lag_entries", "Entries that a replica knows of and has not applied yet.", func() float64 { entries, _ := env.Lag(); return float64(entries) })
	gauge("replication_lag_seconds", "Age of the last entry that a replica has applied, while newer entries exist.", func() float64 { _, ms := env.Lag(); return float64(ms) / 1000 })
	gauge("replay_estimate_seconds", "Estimated time to replay the log since the newest snapshot.", func() float64 { return env.Snapshots.ReplayTime().Seconds() })
	gauge("snapshot_age_seconds", "Age of the newest snapshot; -1 when there is none.", func() float64 { return env.Snapshots.Age().Seconds() })
	read.flag("snapshot_in_progress", "1 while this node is creating a snapshot.", func() bool { return !env.Snapshots.RunningSince().IsZero() })
	counter("snapshots_total", "Automatic snapshots that this node has completed.", env.Snapshots.Completed)
	counter("snapshot_failures_total", "Automatic snapshots that failed on this node.", env.Snapshots.Failed)
	gauge("scrub_verified_timestamp_seconds", "When the shard's objects were last scrubbed; 0 if never, and on a replica.", func() float64 { return float64(max(0, env.Scrub().Verified.Unix())) })
	gauge("scrub_damaged", "Damaged, missing or unreadable objects and runs of entries that are not repaired; 0 on a replica.", func() float64 { return float64(env.Scrub().Damaged) })
	read.flag("scrub_overdue", "1 if no scrub has finished for two intervals and an hour; 0 on a replica.", func() bool { return env.Scrub().Overdue })
	read.flag("etcd_members_differ", "1 if etcd's members had different data when this primary last compared them.", env.EtcdDiffers)
	gauge("arena_mapped_bytes", "Memory for short strings and small collections, outside of Go's heap.", func() float64 { return float64(arena.Mapped()) })
	gauge("defrag_recoverable_bytes", "Memory that defragmentation could free.", func() float64 { return float64(env.Defrag().Recoverable) })
	counter("defrag_recovered_bytes_total", "Memory that defragmentation has freed.", func() uint64 { return uint64(env.Defrag().Recovered) })
	counter("tls_handshake_failures_total", "Failed TLS handshakes with clients.", env.TLSFailures)
	if cfg.TLS {
		gauge("tls_certificate_not_after_seconds", "When the certificate shown to clients expires, in Unix time.", func() float64 { return float64(env.CertificateExpiry().Unix()) })
	}
	gauge("connected_clients", "Open client connections.", func() float64 { return float64(env.Clients()) })
	gauge("clients_waiting_for_memory", "Clients that wait for room in maxmemory-clients. All that are blocked on one key count as one.", func() float64 { return float64(env.WaitingForMemory()) })
	counter("client_waits_total", "Times that a client had to wait for a shared budget, such as maxmemory-clients.", env.ClientWaits)
	counter("dropped_write_replies_total", "Connections that were closed at a limit before they had the reply to a write.", env.DroppedWrites)
	for budget := range env.LongestWaits() {
		ofBudget := readings{prometheus.WrapRegistererWith(prometheus.Labels{"budget": budget}, r)}
		ofBudget.gauge("longest_client_wait_seconds", "Longest wait for a shared budget that still lasts, or has ended in about the last minute. A replica reports only client_memory.",
			func() float64 { return env.LongestWaits()[budget].Seconds() })
	}
	return m
}

// registerShard exports a node's place in its shard, and what it knows of etcd and object storage.
func registerShard(cfg Config, env Env, r readings) {
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Namespace: namespace, Name: "node_info", Help: "1, with the node's shard, zone and version as labels.",
		ConstLabels: prometheus.Labels{"shard": strconv.Itoa(cfg.Shard), "az": printable.Line(cfg.Zone), "version": cfg.Version},
	}, func() float64 { return 1 }))
	r.counter("terms_total", "Times that this process became the primary.", env.TermsWon)
	r.flag("standby", "1 while another region writes the shard's log.", func() bool { return !env.Region().Mode.Writes() })
	r.gauge("standby_lag_seconds", "Span of writes that this node of a standby may lack. It keeps growing during an outage.", func() float64 { return env.Region().Lag.Seconds() })
	r.flag("standby_stalled", "1 while a standby's leader cannot follow its bucket.", func() bool { return env.Region().Stalled != nil })
	r.flag("object_storage_up", "0 while requests to object storage fail.", env.StoreUp)
	r.gauge("etcd_used_bytes", "Bytes in use in the database of etcd's fullest member; 0 on a replica.", func() float64 { return float64(env.Term().Space.InUse) })
	r.gauge("etcd_quota_bytes", "Quota of etcd's database; 0 on a replica, or if etcd does not report it.", func() float64 { return float64(env.Term().Space.Quota) })
	r.flag("etcd_full", "1 while etcd has no room for the log; 0 on a replica.", func() bool { return env.Term().Space.Left(0) == 0 })
	r.gauge("snapshot_lag_entries", "Entries of the log after the newest snapshot.", func() float64 {
		applied := env.Applied()
		return float64(applied - min(applied, env.Snapshots.Seq()))
	})
}

// readings registers metrics that are read when they are scraped.
type readings struct{ prometheus.Registerer }

func (r readings) gauge(name, help string, read func() float64) {
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: namespace, Name: name, Help: help}, read))
}

func (r readings) flag(name, help string, read func() bool) {
	r.gauge(name, help, func() float64 {
		if read() {
			return 1
		}
		return 0
	})
}

func (r readings) counter(name, help string, read func() uint64) {
	r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Namespace: namespace, Name: name, Help: help}, func() float64 { return float64(read()) }))
}

// Committed observes a successful append.
func (m *Metrics) Committed(s wal.AppendStats) {
	m.commitLatency.Observe(s.Latency.Seconds())
	m.groupUnits.Observe(float64(s.Units))
	m.groupBytes.Observe(float64(s.Bytes))
}

// Append implements etcdfence.Observer. The appender reports appends itself.
func (m *Metrics) Append(time.Duration, int, error) {}

// Request observes a request to etcd.
func (m *Metrics) Request(op string, d time.Duration, err error) {
	m.etcdRequests.WithLabelValues(op).Observe(d.Seconds())
	// The series starts at zero, because rate() misses the errors with which one first appears.
	if failures := m.etcdErrors.WithLabelValues(op); err != nil {
		failures.Inc()
	}
}

// Head observes the log head.
func (m *Metrics) Head(entries int, _ int64) { m.headEntries.Set(float64(entries)) }
