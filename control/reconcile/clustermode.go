package reconcile

import (
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
)

func (c *Cluster) clusterMode() bool { return c.Spec.ClusterMode == spec.ModeEnabled }

// clusterEndpoint opens the endpoint for cluster clients once all nodes serve them, and reports whether it is open.
// Until then a standalone endpoint keeps working, because nodes in cluster mode accept its clients. The port stays.
func (d *decider) clusterEndpoint() bool {
	own := d.ownEndpoint()
	switch {
	case own != nil && own.ClusterPort != 0:
		return true
	case len(d.in.Nodes) == 0 || slices.ContainsFunc(d.in.Nodes, func(n etcdfence.NodeInfo) bool { return !n.Cluster.Enabled() }):
	case own != nil:
		d.act(SetEndpoint{Endpoint: &fleet.Endpoint{Cluster: own.Cluster, ClusterPort: own.PrimaryPort, TLS: own.TLS}, Why: "cluster mode is enabled"})
	case d.relayingHosts() > 0 && d.open(0):
		return false
	default:
		d.stall("no port for the cluster endpoint is free on every host")
	}
	d.pend("creating the cluster endpoint")
	return false
}

// standaloneRelay names a relay that may still bring standalone clients to a cluster that is not sharded yet, or is "".
func (d *decider) standaloneRelay() string {
	i := slices.IndexFunc(d.in.Relays, func(r etcdfence.NodeInfo) bool { return !r.Cluster.Enabled() })
	if i < 0 || !d.clusterMode || d.in.Layout.Topology != nil {
		return ""
	}
	return d.in.Relays[i].ID
}

// servesClusterClients reports whether the endpoint has gone over to the cluster protocol on every host.
func (d *decider) servesClusterClients() bool {
	own := d.ownEndpoint()
	return !d.in.HoldsEndpoints || own != nil && own.ClusterPort != 0 && d.standaloneRelay() == ""
}

// seedAddresses are what a node's certificate covers in cluster mode, besides its own address. Many cluster clients
// verify every node against the name of the endpoint that they were given.
func (d *decider) seedAddresses() []string {
	all := d.endpointAddresses()
	if told := d.in.Cluster.Status.ClusterEndpoint.Address; told != "" && !slices.Contains(all, told) {
		all = append(all, told)
	}
	return all
}
