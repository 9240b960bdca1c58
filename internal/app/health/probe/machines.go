package probe

import (
	"context"
	"maps"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/node/observer"
)

// Machines probes a cluster's endpoint on every machine now. It skips those that are down, as their agents are not
// registered. There are no results for a cluster that is not meant to serve, or has no endpoint.
func Machines(ctx context.Context, etcd *clientv3.Client, cluster string, o *observer.Observer) ([]wire.EndpointProbe, error) {
	t, err := readTargets(ctx, etcd, cluster)
	if err != nil || !t.serves {
		return nil, err
	}
	all, err := fleet.Open(etcd, fleet.Options{}).Overview(ctx)
	endpoint, ok := all.Endpoints[cluster]
	if err != nil || !ok {
		return nil, err
	}
	results := make([]wire.EndpointProbe, len(all.Hosts))
	var probes errgroup.Group
	probes.SetLimit(atOnce)
	for i, name := range slices.Sorted(maps.Keys(all.Hosts)) {
		probes.Go(func() error {
			to := t.endpoint(endpoint, all.Hosts[name].Address)
			a, took := o.Probe(ctx, to)
			results[i] = wire.EndpointProbe{Machine: name, Address: to.Addr, Result: string(a.Outcome), Detail: a.Detail, Seconds: took.Seconds()}
			return ctx.Err()
		})
	}
	return results, probes.Wait()
}
