package componentcmd

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
)

// Metrics gives a daemon of another command group the servers' flags for /metrics and /healthz.
type Metrics struct{ o metricsOptions }

// AddFlags adds them.
func (m *Metrics) AddFlags(set *pflag.FlagSet) {
	m.o.addFlags(set, "address for /metrics and /healthz")
}

// Start starts a server that is healthy while it runs. It returns nil without --metrics-listen.
func (m *Metrics) Start(ctx context.Context, metrics prometheus.Gatherer) (*metricsserver.Server, error) {
	return m.o.start(ctx, metrics, func() error { return nil })
}
