package plane

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdhash"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// recompareEvery follows a difference, so that its condition clears soon after the member is replaced. It is
// also the wait for a new leader's first comparison, or else frequent elections would prevent all comparisons.
const recompareEvery = time.Minute

// compareEtcds compares the members of each etcd cluster until ctx ends. The nodes' etcd role does not allow that.
func (p *Plane) compareEtcds(ctx context.Context, f reconcile.Fence) {
	gauge := etcdhash.ControlGauge()
	if p.cfg.Metrics != nil {
		p.cfg.Metrics.MustRegister(gauge)
		defer p.cfg.Metrics.Unregister(gauge)
	}
	var found health.ControlFindings // a former leader's
	p.until(ctx, "cannot read the health findings", func(ctx context.Context) (err error) {
		found, err = health.ReadControlFindings(ctx, p.cfg.Etcd)
		return err
	})
	for differing, wait := found.Differing, recompareEvery; ; wait = etcdhash.Every {
		if gauge.Set(float64(len(differing))); len(differing) > 0 {
			wait = recompareEvery
		}
		if backoff.Sleep(ctx, wait) != nil {
			return
		}
		differing = p.differingEtcds(ctx, differing)
		p.recordFinding(ctx, f, health.DifferingKey, strings.Join(differing, " "))
	}
}

// differingEtcds keeps the last result for a cluster that it cannot compare.
func (p *Plane) differingEtcds(ctx context.Context, last []string) (names []string) {
	etcds, err := etcdset.List(ctx, p.cfg.Etcd)
	if err != nil {
		return last // the reconciler reports that etcd is unavailable
	}
	for _, e := range etcds {
		etcd, err := etcdset.Client(ctx, p.cfg.Etcd, e.Name)
		if differed := slices.Contains(last, e.Name); err != nil && differed || err == nil && etcdhash.Differs(ctx, etcd, p.cfg.Logger.With("etcd", e.Name), differed) {
			names = append(names, e.Name)
		}
	}
	return names
}
