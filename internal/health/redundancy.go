package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/jobs/admin"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

// These faults cost nothing until another machine fails, so no probe notices them.

// unreachedBy names the running machines to which a running one does not answer.
func (in Installation) unreachedBy(m Machine) (names []string) {
	if !m.Up || m.Vitals == nil || m.Vitals.Probes == nil {
		return nil
	}
	for _, other := range in.Machines {
		// The silence of a server that has just started was its downtime.
		if other.Vitals != nil && min(other.Vitals.Unreached[m.Name], m.Vitals.Probes.Running) >= condition.LinkGrace {
			names = append(names, other.Name)
		}
	}
	return names
}

func (s subject) checkLinks(m Machine, in Installation, c causes) {
	names := slices.DeleteFunc(in.unreachedBy(m), c.breaksTLS)
	if len(names) == 0 || c.breaksTLS(m.Name) {
		return
	}
	s.in("links").advise(condition.MachineDown, warning, fmt.Sprintf("%s %s is running, but does not answer %s", m.Role, m.Name, enumerate(names)),
		"Repair the network or the firewall between these servers. Until then, the loss of another one can stop writes.")
}

func (s subject) checkNodePorts(m Machine, fleet *Fleet) {
	if fleet == nil {
		return
	}
	if mark := fleet.Hosts[m.Name].Unfit; mark != nil && mark.Unreachable != "" {
		s.add(condition.NodePortsFiltered, warning, "no node on %s could serve as a primary, because %s", m.Name, mark.Unreachable)
	}
}

// onlyTwoAreLeft reports whether all machines but two are down.
func (s subject) onlyTwoAreLeft() bool {
	up := slices.DeleteFunc(slices.Clone(s.machines), func(m Machine) bool { return !m.Up })
	return len(up) == 2 && len(s.machines) > 2
}

// Fragility returns why the loss of one machine could stop a cluster although etcd has all its voters, or "". It needs
// no answer from a node. A cluster without replicas does not count, because its owner has chosen to wait for a reload.
func Fragility(f Facts) string {
	for _, m := range f.Installation.Machines {
		for _, name := range f.Installation.unreachedBy(m) {
			if slices.ContainsFunc(f.Installation.Machines, func(o Machine) bool { return o.Name == name && o.Voter }) {
				return fmt.Sprintf("%s does not answer %s, so writes stop if the third voter fails. Repair the network between them.", m.Name, name)
			}
		}
	}

	if f.Fleet == nil {
		return ""
	}
	if f.Fleet.Err != nil {
		return fmt.Sprintf("the clusters cannot be read from etcd: %v.", f.Fleet.Err)
	}
	for _, c := range f.Fleet.Clusters {
		if !c.ShouldServe() || c.Spec.NumReplicasPerShard == 0 {
			continue
		}
		if c.Err != nil {
			return fmt.Sprintf("cluster %s cannot be read from etcd: %v.", c.Spec.Name, c.Err)
		}
		for _, shard := range c.Live.Shards {
			if why := f.Fleet.fragility(c, shard); why != "" {
				return fmt.Sprintf("shard %d of %s %s. See `redoubt status`.", shard.Shard, c.Spec.Name, why)
			}
		}
	}
	return ""
}

// fragility returns "" if a shard has loaded nodes on two machines that are fit for a primary.
func (f *Fleet) fragility(c Cluster, shard admin.ShardStatus) string {
	if m := shard.Membership; m != nil && m.Slots.Empty() { // a resharding is adding or removing it
		return ""
	}

	fit := map[string]bool{}
	var obstacles []string
	for _, p := range c.Processes {
		loaded := slices.ContainsFunc(c.Nodes, func(n Node) bool {
			return n.ID == p.Node && (n.Role == "primary" || n.Role == "replica") && n.Repair.Quarantine == ""
		})
		mark := f.Hosts[p.Machine].Unfit
		switch {
		case p.Shard != shard.Shard || !loaded:
		case mark != nil:
			obstacles = append(obstacles, fmt.Sprintf("%s is unfit (%s)", p.Machine, mark.Reason()))
		default:
			fit[p.Machine] = true
		}
	}
	slices.Sort(obstacles)

	switch {
	case len(fit) >= 2:
		return ""
	case len(obstacles) > 0:
		return "depends on one server, because " + strings.Join(obstacles, ", and ")
	}
	return "has no loaded replica on another server"
}
