package health

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/jobs/admin"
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

// checkReplicaPorts shows a machine's filter in the health of each cluster that has a replica behind it.
func (s subject) checkReplicaPorts(c Cluster, replica Node) {
	machine := c.machineOf(replica.ID)
	mark := s.hosts[machine].Unfit
	if mark == nil || mark.Unreachable == "" {
		return
	}

	// The machine has a condition of its own, so this one only names it.
	advice := condition.Fill(condition.Of(condition.NodePortsFiltered).Advice, s.cluster, machine)
	s.advise(condition.NodePortsFiltered, warning, fmt.Sprintf("the replica %s on %s could not take over, because %s", replica.ID, machine, mark.Unreachable), advice)
}

// machineOf returns the machine to which a node is assigned, or "".
func (c Cluster) machineOf(node string) string {
	for _, p := range c.Processes {
		if p.Node == node {
			return p.Machine
		}
	}
	return ""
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
	var found fragileShards
	for _, c := range f.Fleet.Clusters {
		if !c.ShouldServe() || c.Spec.NumReplicasPerShard == 0 {
			continue
		}
		if c.Err != nil {
			return fmt.Sprintf("cluster %s cannot be read from etcd: %v.", c.Spec.Name, c.Err)
		}
		for _, shard := range c.Live.Shards {
			if fragile, obstacles := f.Fleet.fragility(c, shard); fragile {
				found = append(found, fragileShard{c.Spec.Name, shard.Shard, obstacles})
			}
		}
	}
	return found.describe()
}

// fragileShard would not survive the loss of a machine.
type fragileShard struct {
	cluster   string
	number    int
	obstacles string // the unfit machines of its nodes; "" if it lacks a loaded replica instead
}

type fragileShards []fragileShard

// describe has one clause for all shards with the same cause. It returns "" for none.
func (all fragileShards) describe() string {
	var causes, clauses []string
	byCause := map[string]fragileShards{}
	for _, shard := range all {
		if byCause[shard.obstacles] == nil {
			causes = append(causes, shard.obstacles)
		}
		byCause[shard.obstacles] = append(byCause[shard.obstacles], shard)
	}

	for _, cause := range causes {
		shards, has, depends := byCause[cause], "has", "depends"
		if len(shards) > 1 {
			has, depends = "have", "depend"
		}
		if cause == "" {
			clauses = append(clauses, fmt.Sprintf("%s %s no loaded replica on another server", shards.names(), has))
		} else {
			clauses = append(clauses, fmt.Sprintf("%s %s on one server, because %s", shards.names(), depends, cause))
		}
	}
	if len(clauses) == 0 {
		return ""
	}
	return strings.Join(clauses, "; ") + ". See `redoubt status`."
}

// names lists the shards by cluster, as in "shard 0 of cart and shards 1 and 2 of shop".
func (all fragileShards) names() string {
	numbers := map[string][]string{}
	for _, shard := range all {
		numbers[shard.cluster] = append(numbers[shard.cluster], strconv.Itoa(shard.number))
	}

	var names []string
	for _, cluster := range slices.Sorted(maps.Keys(numbers)) {
		noun := "shard"
		if len(numbers[cluster]) > 1 {
			noun = "shards"
		}
		names = append(names, fmt.Sprintf("%s %s of %s", noun, enumerate(numbers[cluster]), cluster))
	}
	return enumerate(names)
}

// fragility reports whether a shard lacks loaded nodes on two machines that are fit for a primary, and names the unfit ones.
func (f *Fleet) fragility(c Cluster, shard admin.ShardStatus) (fragile bool, unfit string) {
	if m := shard.Membership; m != nil && m.Slots.Empty() { // a resharding is adding or removing it
		return false, ""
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
	return len(fit) < 2, strings.Join(obstacles, ", and ")
}
