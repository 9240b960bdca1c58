package plane

import (
	"context"

	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdhash"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// compareEtcds compares the members of each etcd cluster until ctx ends. The nodes' etcd role does not allow that.
func (p *Plane) compareEtcds(ctx context.Context) {
	gauge := etcdhash.ControlGauge()
	if p.cfg.Metrics != nil {
		p.cfg.Metrics.MustRegister(gauge)
		defer p.cfg.Metrics.Unregister(gauge)
	}
	var differed map[string]bool
	for backoff.Sleep(ctx, etcdhash.Every) == nil {
		etcds, err := etcdset.List(ctx, p.cfg.Etcd)
		if err != nil {
			continue // the reconciler reports that etcd is unavailable
		}
		differ := map[string]bool{}
		for _, e := range etcds {
			etcd, err := etcdset.Client(ctx, p.cfg.Etcd, e.Name)
			if err != nil && differed[e.Name] || err == nil && etcdhash.Differs(ctx, etcd, p.cfg.Logger.With("etcd", e.Name), differed[e.Name]) {
				differ[e.Name] = true
			}
		}
		differed = differ
		gauge.Set(float64(len(differ)))
	}
}
