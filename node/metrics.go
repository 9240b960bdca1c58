package node

import (
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/base/arena"
	"github.com/redoubtdb/redoubt/internal/base/printable"
	"github.com/redoubtdb/redoubt/wal"
)

const namespace = "redoubt"

// metrics are the node's Prometheus metrics. It observes appends and requests to
// etcd; what can be read at any time is read when it is scraped.
type metrics struct {
	commitLatency prometheus.Histogram
	groupUnits    prometheus.Histogram
	groupBytes    prometheus.Histogram
	etcdRequests  *prometheus.HistogramVec
	etcdErrors    *prometheus.CounterVec
	headEntries   prometheus.Gauge
	slots         slotMetrics

	// logged is how many payload bytes of the log have come by, as primary or replica.
	logged atomic.Uint64
}

func newMetrics(n *Node, r prometheus.Registerer) *metrics {
	r = prometheus.WrapRegistererWith(prometheus.Labels{"cluster": n.cfg.Cluster, "node": n.cfg.NodeID}, r)
	const ns = namespace
	latency := prometheus.ExponentialBuckets(100e-6, 2, 16) // 0.1 ms to 3.3 s
	m := &metrics{
		commitLatency: prometheus.NewHistogram(prometheus.HistogramOpts{Namespace: ns, Name: "commit_latency_seconds", Help: "Latency of an append, from the request to the etcd quorum's acknowledgement.", Buckets: latency}),
		groupUnits:    prometheus.NewHistogram(prometheus.HistogramOpts{Namespace: ns, Name: "commit_group_units", Help: "Commands and transactions committed by one append.", Buckets: prometheus.ExponentialBuckets(1, 2, 13)}),
		groupBytes:    prometheus.NewHistogram(prometheus.HistogramOpts{Namespace: ns, Name: "commit_group_bytes", Help: "Payload bytes committed by one append, uncompressed.", Buckets: prometheus.ExponentialBuckets(64, 4, 10)}),
		etcdRequests:  prometheus.NewHistogramVec(prometheus.HistogramOpts{Namespace: ns, Name: "etcd_request_seconds", Help: "Latency of requests to etcd.", Buckets: latency}, []string{"op"}),
		etcdErrors:    prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: ns, Name: "etcd_errors_total", Help: "Failed requests to etcd. They are retried."}, []string{"op"}),
		headEntries:   prometheus.NewGauge(prometheus.GaugeOpts{Namespace: ns, Name: "head_entries", Help: "Entries of the log that are in etcd, as this primary counts them."}),
	}
	r.MustRegister(m.commitLatency, m.groupUnits, m.groupBytes, m.etcdRequests, m.etcdErrors, m.headEntries)
	read := readings{r}
	registerUse(n, read)
	registerShard(n, read)
	m.slots.register(read)
	gauge, counter := read.gauge, read.counter
	gauge("head_bytes", "Bytes of the log head in etcd; 0 on a replica.", func() float64 { return n.ofTerm(func(p *leadership) float64 { return float64(p.term.HeadBytes()) }) })
	gauge("encryption_data_key", "Generation of the data key that the log is encrypted with, as far as this node knows; 0 if the log is not encrypted.", func() float64 { return float64(n.encryption.floor.Load()) })
	gauge("head_limit_bytes", "Size limit of the log head in bytes.", func() float64 { return float64(n.cfg.HeadLimit) })
	gauge("lease_left_seconds", "Time until the primary's lease expires by its own clock; 0 on a replica.", func() float64 { return n.ofTerm(func(p *leadership) float64 { return p.term.LeaseLeft().Seconds() }) })
	gauge("append_queue_bytes", "Payload bytes executed and not committed.", func() float64 {
		return n.ofTerm(func(p *leadership) float64 { return float64(p.appender.QueuedBytes()) })
	})
	gauge("append_depth", "Appends that may be in flight at once; 0 on a replica.", func() float64 {
		return n.ofTerm(func(p *leadership) float64 { return float64(p.appender.Depth()) })
	})
	gauge("seal_lag_entries", "Committed entries that are not yet sealed to object storage.", func() float64 {
		return n.ofTerm(func(p *leadership) float64 { return float64(p.appender.Committed() - p.sealedSeq()) })
	})
	gauge("sealed_log_missing_entries", "Entries that were trimmed from etcd and are missing from object storage.", func() float64 {
		return n.ofTerm((*leadership).missingEntries)
	})
	gauge("role", "1 on the primary, 0 on a replica, -1 while loading.", func() float64 {
		switch n.Role() {
		case RolePrimary:
			return 1
		case RoleReplica:
			return 0
		}
		return -1
	})
	gauge("applied_seq", "Sequence number of the last committed entry that this node has applied.", func() float64 { return float64(n.describe().Applied) })
	gauge("replication_lag_entries", "Entries that a replica knows of and has not applied yet.", func() float64 { entries, _ := n.lag(); return float64(entries) })
	gauge("replication_lag_seconds", "Age of the last entry that a replica has applied, while newer entries exist.", func() float64 { _, ms := n.lag(); return float64(ms) / 1000 })
	gauge("replay_estimate_seconds", "Estimated time to replay the log since the newest snapshot.", func() float64 { return n.snapshotter.replayTime().Seconds() })
	gauge("snapshot_age_seconds", "Age of the newest snapshot; -1 when there is none.", func() float64 { return n.snapshotAge().Seconds() })
	read.flag("snapshot_in_progress", "1 while this node is creating a snapshot.", func() bool { return n.snapshotter.since.Load() != 0 })
	counter("snapshots_total", "Automatic snapshots that this node has completed.", n.snapshotter.made.Load)
	counter("snapshot_failures_total", "Automatic snapshots that failed on this node.", n.snapshotter.failed.Load)
	gauge("arena_mapped_bytes", "Memory for short strings, outside of Go's heap.", func() float64 { return float64(arena.Mapped()) })
	r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Namespace: ns, Name: "tls_handshake_failures_total", Help: "Failed TLS handshakes with clients."},
		func() float64 { return float64(n.server.Stats.TLSFailures.Load()) }))
	if n.cfg.TLS.Listen != "" {
		gauge("tls_certificate_not_after_seconds", "When the certificate shown to clients expires, in Unix time.", func() float64 { return float64(n.settings.tlsFiles.NotAfter().Unix()) })
	}
	gauge("connected_clients", "Open client connections.", func() float64 { return float64(n.server.Clients()) })
	return m
}

// registerShard exports a node's place in its shard, and what it knows of etcd and object storage.
func registerShard(n *Node, r readings) {
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Namespace: namespace, Name: "node_info", Help: "1, with the node's shard, zone and version as labels.",
		ConstLabels: prometheus.Labels{"shard": strconv.Itoa(n.cfg.Shard), "az": printable.Line(n.cfg.AZ), "version": Version()},
	}, func() float64 { return 1 }))
	r.counter("terms_total", "Times that this process became the primary.", n.termsWon.Load)
	r.flag("object_storage_up", "0 while requests to object storage fail.", func() bool { _, away := n.store.Outage(); return !away })
	space := func() (s etcdfence.Space) {
		if p := n.leading.Load(); p != nil {
			s, _ = p.term.Space()
		}
		return s
	}
	r.gauge("etcd_used_bytes", "Bytes in use in the database of etcd's fullest member; 0 on a replica.", func() float64 { return float64(space().InUse) })
	r.gauge("etcd_quota_bytes", "Quota of etcd's database; 0 on a replica, or if etcd does not report it.", func() float64 { return float64(space().Quota) })
	r.flag("etcd_full", "1 while etcd has no room for the log; 0 on a replica.", func() bool { return space().Left(0) == 0 })
	r.gauge("snapshot_lag_entries", "Entries of the log after the newest snapshot.", func() float64 {
		applied := n.describe().Applied
		if s := n.snapshot.Load(); s != nil && s.manifest != nil {
			if part, err := s.manifest.Find(n.cfg.Shard); err == nil {
				applied -= min(applied, part.Position.Seq)
			}
		}
		return float64(applied)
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

// ofTerm reads a number of the present term; 0 on a replica.
func (n *Node) ofTerm(read func(*leadership) float64) float64 {
	if p := n.leading.Load(); p != nil {
		return read(p)
	}
	return 0
}

func (m *metrics) appended(s wal.AppendStats) {
	m.commitLatency.Observe(s.Latency.Seconds())
	m.groupUnits.Observe(float64(s.Units))
	m.groupBytes.Observe(float64(s.Bytes))
	m.logged.Add(uint64(s.Bytes))
}

// Append implements etcdfence.Observer. The appender reports appends itself.
func (m *metrics) Append(time.Duration, int, error) {}

// Request observes a request to etcd.
func (m *metrics) Request(op string, d time.Duration, err error) {
	m.etcdRequests.WithLabelValues(op).Observe(d.Seconds())
	if err != nil {
		m.etcdErrors.WithLabelValues(op).Inc()
	}
}

// Head observes the log head.
func (m *metrics) Head(entries int, _ int64) { m.headEntries.Set(float64(entries)) }
