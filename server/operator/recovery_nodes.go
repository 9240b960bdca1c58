package operator

import (
	"cmp"
	"context"
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// replaceLostNodes gives up one node of each shard whose servers are all silent, so that the control plane starts
// another at once. Its grace period only avoids needless replacements, and these servers have missed a whole recovery.
// The shard's new owner and epochs fence their nodes.
func (in *Installation) replaceLostNodes(ctx context.Context, silent []string) error {
	if len(silent) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, refusalTime)
	defer cancel()
	s, quorum := in.Survey(ctx)
	if !quorum || !s.Recovering { // a control plane may be changing the assignments
		return nil
	}
	_, still := s.QuorumIsGone()
	still = slices.DeleteFunc(still, func(name string) bool { return !slices.Contains(silent, name) })
	hosts := fleet.Open(in.etcd, fleet.Options{})
	o, err := hosts.Overview(ctx)
	if err != nil {
		return err
	}
	for _, stop := range lostNodes(o, still) {
		// A shard in an additional etcd may have needed no recovery.
		running, err := etcdfence.OpenCluster(in.etcd, stop.Assign.Cluster, etcdfence.Options{}).AllNodes(ctx)
		if err == nil && !slices.ContainsFunc(running, func(n etcdfence.NodeInfo) bool { return n.Shard == stop.Assign.Shard }) {
			err = hosts.Apply(ctx, nil, stop)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// lostNodes returns the change that stops the first node of each shard that has nodes only on silent servers.
func lostNodes(o fleet.Overview, silent []string) []fleet.Change {
	type shard struct {
		cluster string
		number  int
	}
	var stops []fleet.Change
	settled := map[shard]bool{}
	for host, nodes := range o.Assigned {
		_, registered := o.Hosts[host]
		for _, a := range nodes {
			switch {
			case a.Goal != fleet.Run:
			case registered || !slices.Contains(silent, host):
				settled[shard{a.Cluster, a.Shard}] = true
			default:
				a.Goal, a.Generation = fleet.Stop, a.Generation+1
				stops = append(stops, fleet.Change{Host: host, Node: a.Node, Assign: &a})
			}
		}
	}
	slices.SortFunc(stops, func(a, b fleet.Change) int { return cmp.Compare(a.Node, b.Node) })
	var first []fleet.Change
	for _, c := range stops {
		if s := (shard{c.Assign.Cluster, c.Assign.Shard}); !settled[s] {
			settled[s], first = true, append(first, c)
		}
	}
	return first
}
