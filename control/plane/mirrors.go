package plane

import (
	"context"

	"github.com/redoubtdb/redoubt/region/mirror"
)

// publishMirrorMetrics serves the lag of each cluster's mirror until ctx ends. Only the leader does, so an alert fires once.
func (p *Plane) publishMirrorMetrics(ctx context.Context) {
	metrics := mirror.Collector(p.cfg.Etcd, func() (names []string) {
		ctx, cancel := context.WithTimeout(ctx, choreEvery)
		defer cancel()
		all, _ := p.store.Clusters.All(ctx) // the reconciler reports that etcd is unavailable
		for _, c := range all {
			if c.Spec.Mirrored() && c.Deleting == nil {
				names = append(names, c.Spec.Name)
			}
		}
		return names
	})
	p.cfg.Metrics.MustRegister(metrics)
	defer p.cfg.Metrics.Unregister(metrics)
	<-ctx.Done()
}
