package probe

import (
	"context"
	"maps"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/observer"
)

// Machines probes a cluster's endpoint on every machine now. It skips those that are down, as their agents are not
// registered. There are no results for a cluster that is not meant to serve.
func Machines(ctx context.Context, etcd *clientv3.Client, cluster string, o *observer.Observer) ([]wire.EndpointProbe, error) {
	t, err := readTargets(ctx, etcd, cluster)
	if err != nil || !t.serves {
		return nil, err
	}
	all, err := fleet.Open(etcd, fleet.Options{}).Overview(ctx)
	if err != nil {
		return nil, err
	}
	endpoint, ok := all.Endpoints[cluster]
	if !ok {
		return withoutRelay(cluster, all.Hosts), nil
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

// NoRelay explains the effect of a machine without a working relay on a new cluster.
func NoRelay(cluster string) string {
	return "its relay does not answer, so the cluster has no endpoint yet, and its URL will fail after a failover. " +
		"Once the relay works, get the new URL from `redoubt cluster connection " + cluster + "`"
}

// withoutRelay returns a failure for each machine that keeps a cluster from getting an endpoint. An agent offers ports
// for endpoints only while its relay answers.
func withoutRelay(cluster string, hosts map[string]spec.Host) (failures []wire.EndpointProbe) {
	for _, name := range slices.Sorted(maps.Keys(hosts)) {
		if h := hosts[name]; h.FirstEndpointPort == 0 {
			failures = append(failures, wire.EndpointProbe{Machine: name, Address: h.Address, Result: string(insight.Down), Detail: NoRelay(cluster)})
		}
	}
	return failures
}
