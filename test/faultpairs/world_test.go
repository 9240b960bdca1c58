package faultpairs

import (
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/server/relayguard"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
)

const (
	maxMachines = 5
	clusterName = "shop"
	version     = "1.0.0"
	none        = -1 // as the index of a machine or a node

	goodDisk     = time.Millisecond
	sluggishDisk = 70 * time.Millisecond
	slowDisk     = 300 * time.Millisecond
)

// world is an installation with one cluster of one shard. Machines are known by their index.
type world struct {
	now      time.Time
	machines []machine
	cut      [maxMachines][maxMachines]bool

	leader     int // of etcd
	lastMember uint64

	cluster spec.Cluster // without a name until it is created
	status  spec.ClusterStatus
	nodes   []node
	primary string
	epoch   int64

	events   []string  // everything that has happened since the last fault
	mistakes []failure // of the automatic moves among them
}

type machine struct {
	roster.Machine
	dead, filtered, noBucket bool
	fsync                    time.Duration

	member roster.Member // its entry in etcd's member list, or zero
	data   uint64        // the member whose data is on its disk, or 0
	lost   uint64        // as in roster.Status

	registered bool      // its agent
	since      time.Time // when that last changed

	mark   *fleet.Unfitness // never changed in place
	marked time.Time

	attempts   []attempt
	stays      map[string]health.Stay // by primary; never changed in place
	ports      relayguard.Ports
	portClosed bool
}

type attempt struct {
	rolemove.Move
	at time.Time
}

type node struct {
	fleet.Assignment
	machine int
	address string
	agent   fleet.Status // zero until the agent has seen the assignment
	loaded  bool
}

// clone returns a world that shares nothing that changes in place.
func (w *world) clone() *world {
	c := *w
	c.machines, c.nodes = slices.Clone(w.machines), slices.Clone(w.nodes)
	c.events, c.mistakes = nil, nil
	for i := range c.machines {
		c.machines[i].attempts = slices.Clip(c.machines[i].attempts)
	}
	return &c
}

func (w *world) note(format string, args ...any) {
	w.events = append(w.events, fmt.Sprintf(format, args...))
}

func (w *world) index(name string) int {
	return slices.IndexFunc(w.machines, func(m machine) bool { return m.Name == name })
}

func (w *world) nodeIndex(id string) int {
	return slices.IndexFunc(w.nodes, func(n node) bool { return n.Node == id })
}

// anyMachine reports whether the index of some machine satisfies a condition.
func (w *world) anyMachine(holds func(i int) bool) bool { return w.firstMachine(holds) != none }

func (w *world) firstMachine(holds func(i int) bool) int {
	for i := range w.machines {
		if holds(i) {
			return i
		}
	}
	return none
}

// A fault lasts. No operator repairs it.
type fault struct {
	name  string
	apply func(*world)
}

func faultsOf(w *world) []fault {
	var all []fault
	for i, m := range w.machines {
		add := func(kind string, apply func(*machine)) {
			all = append(all, fault{kind + " " + m.Name, func(w *world) { apply(&w.machines[i]) }})
		}
		add("power", func(m *machine) { m.dead = true })
		add("filter", func(m *machine) { m.filtered = true }) // its nodes' ports, for all but itself
		add("bucket", func(m *machine) { m.noBucket = true })
		if m.member.ID != 0 { // a worker's disk is on no write's path, and has no data of etcd
			add("slow", func(m *machine) { m.fsync = slowDisk })
			add("sluggish", func(m *machine) { m.fsync = sluggishDisk })
			add("wipe", func(m *machine) { m.data = 0 })
		}
		for j, other := range w.machines[:i] {
			all = append(all, fault{"cut " + other.Name + "-" + m.Name, func(w *world) { w.cut[i][j], w.cut[j][i] = true, true }})
		}
	}
	return append(all, fault{"bucket everywhere", func(w *world) {
		for i := range w.machines {
			w.machines[i].noBucket = true
		}
	}})
}

// linked reports whether two machines can talk. A machine that runs is linked to itself.
func (w *world) linked(i, j int) bool {
	return !w.machines[i].dead && !w.machines[j].dead && !w.cut[i][j]
}

func (w *world) isVoter(i int) bool {
	e := w.machines[i].member
	return e.ID != 0 && !e.Learner
}

func (w *world) memberRuns(i int) bool {
	m := &w.machines[i]
	return !m.dead && m.data != 0 && m.data == m.member.ID
}

// commitTime returns how long a write would take with i as etcd's leader, or 0 if i has no majority. A write waits for
// the leader's disk, and for the fastest followers that complete the majority.
func (w *world) commitTime(i int) time.Duration {
	if !w.isVoter(i) || !w.memberRuns(i) {
		return 0
	}
	voters, disks := 0, make([]time.Duration, 0, maxMachines)
	for j := range w.machines {
		if !w.isVoter(j) {
			continue
		}
		voters++
		if w.memberRuns(j) && w.linked(i, j) {
			disks = append(disks, w.machines[j].fsync)
		}
	}
	if len(disks) <= voters/2 {
		return 0
	}

	slices.Sort(disks)
	return max(w.machines[i].fsync, disks[voters/2])
}

// follows reports whether a machine's member has a leader, which may be itself.
func (w *world) follows(i int) bool {
	return w.leader != none && w.memberRuns(i) && w.linked(i, w.leader)
}

// hasQuorum reports whether a machine's processes can use etcd. They try all voters.
func (w *world) hasQuorum(i int) bool {
	return w.anyMachine(func(j int) bool { return w.isVoter(j) && w.follows(j) && w.linked(i, j) })
}

func (w *world) runs(n *node) bool {
	return n.agent.State == fleet.Running && !w.machines[n.machine].dead
}

func (w *world) isRegistered(n *node) bool { return w.runs(n) && w.hasQuorum(n.machine) }

// connects reports whether a machine can open a connection to a node.
func (w *world) connects(from int, n *node) bool {
	return w.runs(n) && w.linked(from, n.machine) && (from == n.machine || !w.machines[n.machine].filtered)
}

// primaryNode returns nil while the shard has no primary.
func (w *world) primaryNode() *node {
	if i := w.nodeIndex(w.primary); i != none {
		return &w.nodes[i]
	}
	return nil
}

// electLeader is raft's election, which knows nothing of disks. The model takes the first voter that can win.
func (w *world) electLeader() {
	if w.leader != none && w.commitTime(w.leader) > 0 {
		return
	}
	w.leader = w.firstMachine(func(i int) bool { return w.commitTime(i) > 0 })
	if w.leader != none {
		w.note("etcd elects %s", w.machines[w.leader].Name)
	}
}

// runAgents has each agent that reaches etcd carry out its assignments.
func (w *world) runAgents() {
	for i := range w.machines {
		if m := &w.machines[i]; m.registered != w.hasQuorum(i) {
			m.registered, m.since = !m.registered, w.now
		}
	}

	for i := range w.nodes {
		n := &w.nodes[i]
		m := &w.machines[n.machine]
		if !m.registered {
			continue
		}
		if n.agent.Generation != n.Generation {
			n.agent = fleet.Status{Node: n.Node, Generation: n.Generation, State: fleet.Running, Engine: n.Engine, Started: w.now}
			n.loaded = false
		}
		if n.Goal == fleet.Stop {
			n.agent.State = fleet.Stopped
		} else if !n.loaded && !m.noBucket { // a node loads from the bucket, and then follows the log in etcd
			n.loaded = true
			w.note("a node loads on %s", m.Name)
		}
	}
}

// electPrimary replaces a primary that has lost its lease. Any replica can win that election, whether or not clients
// reach it. The model takes the oldest.
func (w *world) electPrimary() {
	if n := w.primaryNode(); n != nil && w.isRegistered(n) {
		return
	}
	w.primary = ""
	for i := range w.nodes {
		if n := &w.nodes[i]; n.loaded && w.isRegistered(n) {
			w.promote(n)
			w.note("the nodes elect the one on %s", w.machines[n.machine].Name)
			return
		}
	}
}

func (w *world) promote(n *node) { w.primary, w.epoch = n.Node, w.epoch+1 }
