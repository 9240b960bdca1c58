package reconcile

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// reachRetry is how long a node counts as unreachable before it is checked again.
const reachRetry = 5 * time.Second

// reachability checks the successor of each failover, and remembers those that clients could not have reached.
// Calls for different clusters may be concurrent.
type reachability struct {
	check    func(context.Context, etcdfence.NodeInfo) string // as Config.Unreachable
	clusters sync.Map                                         // of unreachableNodes
	reached  sync.Map                                         // of reachedNodes, by cluster
}

type unreachableNodes struct {
	evidence map[string]string // by node
	checked  time.Time
}

type reachedNodes struct {
	nodes   map[string]bool
	checked time.Time
}

// confirm checks the nodes of a Decision.Reach, and replaces the cluster's earlier results.
func (r *reachability) confirm(ctx context.Context, cluster string, nodes []etcdfence.NodeInfo, wanted []string) {
	if len(wanted) == 0 {
		r.reached.Delete(cluster)
		return
	}

	reached := map[string]bool{}
	for _, n := range nodes {
		if slices.Contains(wanted, n.ID) {
			// An interrupted check also returns no evidence.
			reached[n.ID] = r.check == nil || r.check(ctx, n) == "" && ctx.Err() == nil
		}
	}
	r.reached.Store(cluster, reachedNodes{reached, time.Now()})
}

// confirmed returns Input.Reached.
func (r *reachability) confirmed(cluster string) map[string]bool {
	stored, _ := r.reached.Load(cluster)
	known, _ := stored.(reachedNodes)
	if time.Since(known.checked) >= reachRetry {
		return nil
	}
	return known.nodes
}

// current returns Input.Unreachable.
func (r *reachability) current(ctx context.Context, cluster string, nodes []etcdfence.NodeInfo) map[string]string {
	stored, _ := r.clusters.Load(cluster)
	known, _ := stored.(unreachableNodes)
	if time.Since(known.checked) < reachRetry {
		return known.evidence
	}
	return r.examine(ctx, cluster, nodes, func(id string) bool { return known.evidence[id] != "" })
}

// vet drops the failovers to unreachable nodes. The next decision chooses another node, or says why it waits.
func (r *reachability) vet(ctx context.Context, in Input, actions []Action) []Action {
	successors := map[string]bool{}
	for _, a := range actions {
		if h, ok := a.(Handover); ok {
			successors[h.To] = true
		}
	}
	if r.check == nil || len(successors) == 0 {
		return actions
	}
	evidence := r.examine(ctx, in.Cluster.Name, in.Nodes, func(id string) bool { return successors[id] || in.Unreachable[id] != "" })
	return slices.DeleteFunc(slices.Clone(actions), func(a Action) bool {
		h, ok := a.(Handover)
		return ok && evidence[h.To] != ""
	})
}

// examine checks the chosen nodes at once, and replaces what is known of the cluster.
func (r *reachability) examine(ctx context.Context, cluster string, nodes []etcdfence.NodeInfo, chosen func(id string) bool) map[string]string {
	var checks sync.WaitGroup
	results := make([]string, len(nodes))
	for i, n := range nodes {
		if chosen(n.ID) {
			checks.Go(func() { results[i] = r.check(ctx, n) })
		}
	}
	checks.Wait()
	evidence := map[string]string{}
	for i, why := range results {
		if why != "" {
			evidence[nodes[i].ID] = why
		}
	}
	if r.forget(cluster); len(evidence) > 0 {
		r.clusters.Store(cluster, unreachableNodes{evidence, time.Now()})
	}
	return evidence
}

func (r *reachability) forget(cluster string) { r.clusters.Delete(cluster) }

// unreachable returns why a member must not become the primary, or "".
func (d *decider) unreachable(m *member) string {
	if why := d.in.Unreachable[m.Node]; why != "" {
		return "node " + m.Node + " cannot become the primary, because " + why + ": repair the network or the firewall of " + m.Host
	}
	return ""
}
