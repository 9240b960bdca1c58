package health

import (
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// Process is a node that the control plane has assigned to a machine, whether or not it runs.
type Process struct {
	fleet.Assignment
	Machine string
	AgentUp bool
	Status  fleet.Status // zero until the agent has reported
}

func processesOf(cluster string, hosts fleet.Overview) (all []Process) {
	for host, assigned := range hosts.Assigned {
		for node, a := range assigned {
			if a.Cluster == cluster {
				all = append(all, Process{a, host, hosts.Hosts[host].ID != "", hosts.Statuses[host][node]})
			}
		}
	}
	return all
}

// stopping reports whether the node is to stop, for good or to start with a new assignment.
func (p Process) stopping() bool {
	return p.Goal == fleet.Stop || p.Status.PID != 0 && 0 < p.Status.Generation && p.Status.Generation < p.Generation
}

// changing reports whether the control plane is carrying out a request, and has met no obstacle.
func (c Cluster) changing() bool {
	return c.Version > c.Status.ObservedVersion && c.Status.Reason == ""
}

// planned reports whether a node is stopping or starting on request, and within the usual time. It rests on the
// agent's record of that node, so a crash counts as a fault also in the middle of a rolling restart.
func (c Cluster) planned(p Process, now time.Time) bool {
	recent := func(t time.Time) bool {
		return now.Sub(t).Abs() < condition.NodeRestartTime+time.Duration(p.Memory>>30)*condition.LoadTimePerGiB
	}
	switch st := p.Status; {
	case !p.AgentUp || st.Locked || st.State == fleet.Failed:
		return false
	case p.stopping():
		return true // the agent kills a node that does not stop in time
	case st.LastExit != nil:
		return st.PlannedRestart && recent(st.LastExit.At) && (c.changing() || len(c.Status.PendingChanges) > 0)
	case st.Started.IsZero():
		return c.changing() && recent(c.Updated)
	default: // without a request, a new node replaces one that has failed
		return c.changing() && st.Restarts == 0 && recent(st.Started)
	}
}

// inTransition is planned for a registered node. One that has become primary has finished its start.
func (c Cluster) inTransition(n Node, now time.Time) bool {
	return slices.ContainsFunc(c.Processes, func(p Process) bool {
		return p.Node == n.ID && c.planned(p, now) && (n.Role != "primary" || p.stopping())
	})
}

// expectedNodes counts the nodes that a planned change is about to add to those that serve a shard.
func (c Cluster) expectedNodes(shard int, serving []string, now time.Time) (n int) {
	unassigned := 1 + c.Spec.NumReplicasPerShard
	for _, p := range c.Processes {
		if p.Shard == shard && p.Goal == fleet.Run {
			if unassigned--; !slices.Contains(serving, p.Node) && c.planned(p, now) {
				n++
			}
		}
	}
	if c.changing() && now.Sub(c.Updated).Abs() < condition.NodeRestartTime {
		n += max(0, unassigned)
	}
	return n
}

// betweenPrimaries reports whether a shard has no primary, or a former one has yet to register as a replica.
func betweenPrimaries(live *admin.Status, nodes []etcdfence.NodeInfo) bool {
	return slices.ContainsFunc(live.Shards, func(s admin.ShardStatus) bool {
		return slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool {
			return n.Shard == s.Shard && (s.Leader == nil || n.Role == "primary" && n.ID != s.Leader.ID)
		})
	})
}

func (c Cluster) lacksNodes() bool {
	return c.Live != nil && (len(c.Nodes) < len(c.Processes) || slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Answer.Err != nil || n.Role == "loading" }))
}

// addSteps takes the requests and processes of a later reading. The status stays, because a change that has just
// finished still explains what the nodes have answered.
func (c *Cluster) addSteps(later Cluster) {
	for _, p := range c.Processes {
		if !slices.ContainsFunc(later.Processes, func(l Process) bool { return l.Node == p.Node }) {
			p.Goal = fleet.Stop
			later.Processes = append(later.Processes, p)
		}
	}
	c.Version, c.Updated, c.Processes = later.Version, later.Updated, later.Processes
	c.Status.PendingChanges = append(c.Status.PendingChanges, later.Status.PendingChanges...)
}
