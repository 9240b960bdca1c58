package reconcile

import (
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/placement"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
)

func (c *Cluster) clusterMode() bool { return c.Spec.ClusterMode == spec.ModeEnabled }

// standalone reports whether a cluster has nodes, none of which was given cluster mode yet.
func (d *decider) standalone() bool {
	return d.in.Layout.Topology == nil && d.status.EngineVersion != "" &&
		!slices.ContainsFunc(d.assigned[0], func(a Assigned) bool { return a.ClusterMode })
}

// chooseMode settles the engine, and whether nodes are to run in cluster mode. A standalone cluster stays so, and is
// repaired as such, until the engine and all agents support cluster mode.
func (d *decider) chooseMode() {
	asked := d.in.Cluster.clusterMode()
	d.clusterMode = asked && !d.standalone()
	d.chooseEngine(d.placementHosts())
	if begun := d.clusterMode && d.status.EngineVersion != ""; asked && !begun {
		var live []spec.Host
		for _, h := range d.in.Hosts {
			if h.Alive {
				live = append(live, h.Host)
			}
		}
		d.unsupported = placement.ClusterModeObstacle(live, d.engine)
		d.clusterMode = d.clusterMode || d.unsupported == ""
	}
}

// engines are those of a host that the cluster's nodes can run.
func (d *decider) engines(h Host) []string {
	if d.clusterMode {
		return h.ClusterEngines
	}
	return h.Engines
}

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
