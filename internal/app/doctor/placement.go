package doctor

import (
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/etcd/locality"
)

const suggestFollowing = "For lower write latency, set follow-etcd-leader on all nodes. Each move is a planned failover: clients of a node's own port get READONLY and must reconnect."

// checkPlacement reports where the primary is, if that matters: if some node is nearer to etcd's leader than another.
// It only suggests, because a deployment without follow-etcd-leader is healthy.
func (s Shard) checkPlacement(r *Report) {
	var nodes []etcdfence.NodeInfo
	for _, n := range s.Nodes {
		nodes = append(nodes, n.NodeInfo)
	}
	distance := func(n Node) locality.Distance {
		return locality.Distance{Leader: n.Placement.EtcdLeader, RTT: n.Placement.RTT}
	}
	matters := slices.ContainsFunc(s.Nodes, func(a Node) bool {
		return slices.ContainsFunc(s.Nodes, func(b Node) bool { return distance(a).Nearer(distance(b)) })
	})
	p := admin.PlacementOf(s.Primary, nodes)
	if p == nil || !matters {
		return
	}
	suggestion := ""
	if p.Reason != locality.Sharded && slices.ContainsFunc(s.Nodes, func(n Node) bool { return !n.Placement.Follows }) {
		suggestion = suggestFollowing
	}
	r.Add(OK, AreaNodes, fmt.Sprintf("the primary of shard %d is %s", s.Number, p.Text), suggestion)
}
