package live

import (
	"context"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/control/wire"
)

// Probes probes a managed cluster's endpoint on every machine.
func (v *Viewer) Probes(ctx context.Context, name string) (wire.Probes, error) {
	results, err := v.cluster(name).probes.get(ctx)
	return wire.Probes{Endpoints: append([]wire.EndpointProbe{}, results...)}, err
}

// readProbes probes only servers. Elsewhere, a firewall may rightly keep the control plane from the endpoints.
func (c *viewed) readProbes(ctx context.Context) ([]wire.EndpointProbe, error) {
	if _, servers, err := health.Published(ctx, c.viewer.etcd); err != nil || !servers {
		return nil, err
	}
	return probe.Machines(ctx, c.viewer.etcd, c.name, c.observer)
}
