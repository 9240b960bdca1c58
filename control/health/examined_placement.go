package health

import (
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/locality"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

func (s subject) checkNodeZones(nodes []Node) {
	has := func(is func(Node) bool) bool { return slices.ContainsFunc(nodes, is) }
	switch {
	case has(func(a Node) bool { return a.AZ != "" && has(func(b Node) bool { return b.AZ != "" && b.AZ != a.AZ }) }):
	case has(func(n Node) bool { return n.AZ == "" }):
		s.unchecked("whether "+s.part+" survives the loss of a zone: the zones of some nodes are unknown", "Set --az on each node.")
	default:
		s.add(condition.NodesCrowded, warning, "all nodes of %s have the same --az", s.part)
	}
}

const suggestFollowing = "For lower write latency, set follow-etcd-leader on all nodes. Each move is a planned failover: clients of a node's own port get READONLY and must reconnect."

// checkLocation reports where the primary is, if that matters: if some node is nearer to etcd's leader than another.
// It only suggests, because a deployment without follow-etcd-leader is healthy.
func (s subject) checkLocation(primary string, all []Node) {
	var nodes []etcdfence.NodeInfo
	for _, n := range all {
		nodes = append(nodes, n.NodeInfo)
	}
	distance := func(n Node) locality.Distance {
		return locality.Distance{Leader: n.Placement.EtcdLeader, RTT: n.Placement.RTT}
	}
	matters := slices.ContainsFunc(all, func(a Node) bool {
		return slices.ContainsFunc(all, func(b Node) bool { return distance(a).Nearer(distance(b)) })
	})
	p := admin.PlacementOf(primary, nodes)
	if p == nil || !matters {
		return
	}
	suggestion := ""
	if p.Reason != locality.Sharded && slices.ContainsFunc(all, func(n Node) bool { return !n.Placement.Follows }) {
		suggestion = suggestFollowing
	}
	s.suggest(fmt.Sprintf("the primary of %s is %s", s.part, p.Text), suggestion)
}
