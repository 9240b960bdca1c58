package node

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/node/memory/defrag"
	"github.com/redoubtdb/redoubt/node/ops/metrics"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// NewStoreMetrics registers the metrics of an object store; its result goes into
// s3segments.Config.
func NewStoreMetrics(r prometheus.Registerer) s3segments.Observer { return metrics.NewStore(r) }

// newMetrics registers the node's metrics. The settings and the server do not exist yet.
func (n *Node) newMetrics() *metrics.Metrics {
	return metrics.New(n.cfg.Metrics, metrics.Config{
		Cluster: n.cfg.Cluster, NodeID: n.cfg.NodeID, Zone: n.cfg.AZ, Shard: n.cfg.Shard,
		Version: buildinfo.Version(), HeadLimit: n.cfg.HeadLimit, TLS: n.cfg.TLS.Listen != "",
	}, metrics.Env{
		View:              n.engine.Published,
		Health:            &n.engine.Health,
		MaxMemory:         n.engine.Limits.Memory.Load,
		Defrag:            func() defrag.Stats { return n.defrag.Stats() },
		Role:              n.Role,
		Term:              func() metrics.Term { return n.leading.Load().measure() },
		Quarantined:       func() bool { return n.repair.Describe().Quarantine != "" },
		TermsWon:          n.termsWon.Load,
		Applied:           n.committedSeq,
		Lag:               n.lag,
		DataKey:           n.encryption.floor.Load,
		Region:            n.region.Status,
		StoreUp:           func() bool { why, _ := storeTrouble(n.store, n.leading.Load()); return why == "" },
		Snapshots:         n.snapshotter,
		Scrub:             n.scrubbing.scrubber.Health,
		EtcdDiffers:       n.scrubbing.etcdDiffers.Load,
		Verification:      func() verdict.Record { return n.verifier.Record() },
		Clients:           func() int { return n.server.Clients() },
		MaxClients:        func() int64 { return n.settings.MaxClients.Load() },
		WaitingForMemory:  func() int { return n.server.Waiting() },
		ClientWaits:       n.engine.Flow.Waits.Load,
		LongestWaits:      func() map[string]time.Duration { return longestWaits(n.engine.Flow.Delays(), n.leading.Load() != nil) },
		DroppedWrites:     func() uint64 { return n.server.DroppedWrites() },
		TLSFailures:       func() uint64 { return n.server.Stats.TLSFailures.Load() },
		CertificateExpiry: func() time.Time { return n.settings.tlsFiles.NotAfter() },
	})
}

// measure returns the state of a term. On a replica, p is nil.
func (p *leadership) measure() metrics.Term {
	if p == nil {
		return metrics.Term{}
	}
	space, _ := p.term.Space()
	sealed := p.sealedSeq() // first, because both grow
	missing, _ := p.missingEntries()
	return metrics.Term{
		LeaseLeft: p.term.LeaseLeft(), HeadBytes: p.term.HeadBytes(), QueuedBytes: p.progress.QueuedBytes(), Depth: p.progress.Depth(),
		Unsealed: p.progress.Committed() - sealed, Missing: float64(missing), Gap: p.check.gap.Load(), Space: space,
	}
}
