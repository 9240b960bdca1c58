package node

import (
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/server"
	"github.com/redoubtdb/redoubt/relay/discovery"
)

// sidecarView is what n tells a sidecar, which has not logged in.
func sidecarView(n *Node, w server.Watch) discovery.View {
	// A managed node's parameter group may disable sidecars.
	if n.cfg.ManagedParameters && !n.settings.groupApplied.Load() {
		return discovery.View{}
	}
	v := discovery.View{Cluster: discovery.Cluster{Name: n.cfg.Cluster, ID: n.engine.LoginKey.Fingerprint()}, Forwards: w.PrimaryPort}
	if w.Directory && n.cfg.clusterMode() {
		topology, nodes, known := n.directory.Registered()
		if !known {
			return discovery.View{}
		}
		v.Cluster.Shard, v.Directory = n.cfg.Shard, sidecarDirectory(topology, nodes, w.TLS)
	}
	if p := n.leading.Load(); p != nil && w.OwnPort {
		v.Leads = p.term.Epoch()
	}
	for _, i := range append(slices.Clip(n.replicas()), etcdfence.NodeInfo{Address: n.announce.any, TLSAddress: n.announce.tls}) {
		v.Nodes = appendSidecarAddress(v.Nodes, i, w.TLS)
	}
	return v
}

// sidecarDirectory lists the shards of a topology, which may be nil, with their nodes.
func sidecarDirectory(t *etcdfence.Topology, nodes []etcdfence.NodeInfo, overTLS bool) *discovery.Directory {
	d := &discovery.Directory{Members: map[int][]string{}}
	for _, shard := range t.Members() {
		d.Members[shard] = nil
	}
	for _, i := range nodes {
		if listed, member := d.Members[i.Shard]; member {
			d.Members[i.Shard] = appendSidecarAddress(listed, i, overTLS)
		}
	}
	if t != nil {
		d.Topology = t.ID
		for _, s := range t.Shards {
			if s.State == etcdfence.Removed {
				d.Removed = append(d.Removed, s.Number)
			}
		}
	}
	return d
}

// appendSidecarAddress appends a node's TLS port or its plain one, if it has that.
func appendSidecarAddress(to []string, i etcdfence.NodeInfo, overTLS bool) []string {
	switch {
	case overTLS && i.TLSAddress != "":
		return append(to, i.TLSAddress)
	case !overTLS && i.Address != i.TLSAddress:
		return append(to, i.Address)
	}
	return to
}
