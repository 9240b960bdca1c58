package plane

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// tokenMetricsEvery is how often the tokens are read for their metrics.
const tokenMetricsEvery = 30 * time.Second

// publishTokenMetrics serves the tokens' metrics until ctx ends. Only the leader does, so an alert fires once.
func (p *Plane) publishTokenMetrics(ctx context.Context) {
	metrics, tokens := token.NewMetrics(), token.Open(p.cfg.Etcd)
	for _, c := range metrics.Collectors() {
		p.cfg.Metrics.MustRegister(c)
		defer p.cfg.Metrics.Unregister(c)
	}
	for ; ctx.Err() == nil; _ = backoff.Sleep(ctx, tokenMetricsEvery) {
		p.until(ctx, "cannot read the tokens for their metrics", func(ctx context.Context) error { return metrics.Update(ctx, tokens) })
	}
}
