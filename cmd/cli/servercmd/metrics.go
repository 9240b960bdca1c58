package servercmd

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/cmd/cli/daemon"
	"github.com/redoubtdb/redoubt/internal/telemetry/certexpiry"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/setup"
)

// serveMetrics serves the conditions, the certificates' expiry and etcd's metrics, and a health check with the
// problem that was last reported.
func serveMetrics(ctx context.Context, dir home.Dir, conditions, probes prometheus.Collector) (report func(problem error), stop func(), err error) {
	state, err := dir.Load()
	if err != nil {
		return nil, nil, err
	}
	var problem atomic.Pointer[error]
	report = func(err error) { problem.Store(&err) }
	report(errors.New("starting"))
	registry := metricsserver.NewRegistry()
	registry.MustRegister(conditions, probes, certexpiry.Collector(
		certexpiry.File("etcd-server", dir.Path(home.ServerCert)), certexpiry.File("etcd-peer", dir.Path(home.PeerCert)),
		certexpiry.CAFile("server-ca", dir.Path(home.CA)), certexpiry.CAFile("etcd-peer-ca", dir.Path(home.PeerCA)),
	))
	_, _, addr := setup.MetricsAddresses(state.Settings.MetricsListen)
	m, err := daemon.ServeMetrics(ctx, addr, state.Settings.MetricsTokenFile, prometheus.Gatherers{registry, member.Metrics(ctx, dir)}, func() error { return *problem.Load() })
	return report, func() { _ = m.Close() }, err // it has nothing to flush
}
