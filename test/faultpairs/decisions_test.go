package faultpairs

import (
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
)

// pauses are the times between rounds in which nothing happens. They outlast, in turn, an election, the control plane's
// grace for a host, and the pause after a move that has not helped.
var pauses = []time.Duration{5 * time.Second, time.Minute, 11 * time.Minute}

const (
	// maxRounds is several times what the longest repair takes.
	maxRounds = 60
	// relayChecks is twice what a guard needs to close or reopen a port.
	relayChecks = 15
)

// settle runs rounds until nothing changes any more, or until done holds. It returns false if neither happens.
func (w *world) settle(done func() bool) bool {
	quiet := 0
	for range maxRounds {
		before := len(w.events)
		w.now = w.now.Add(pauses[quiet])
		w.round()

		quiet++
		if len(w.events) > before {
			quiet = 0
		}
		if quiet == len(pauses) || done != nil && done() {
			return true
		}
	}
	return false
}

// round gives every loop one turn. Elections come first, because they need no server and take only seconds.
func (w *world) round() {
	w.electLeader()
	w.tendMembers()
	w.runAgents()
	w.electPrimary()
	if w.leader == none {
		return
	}

	w.moveLeader()
	w.checkSelves()
	w.reviewPrimary()
	w.reconcile()
	w.changeMembers()
}

// tendMembers is each supervisor's check of its own etcd member.
func (w *world) tendMembers() {
	view := w.view()
	for i := range w.machines {
		m := &w.machines[i]
		if m.dead {
			continue
		}
		var current *roster.View
		if w.hasQuorum(i) {
			current = &view
		}

		m.lost = 0
		switch roster.DutyOf(m.Machine, m.data != 0, m.data, current) {
		case roster.ReportLoss:
			m.lost = m.member.ID
		case roster.Discard:
			m.data = 0
		case roster.Join:
			m.data, m.member.Started = m.member.ID, true
		}
	}
}

// changeMembers is the coordinator on etcd's leader.
func (w *world) changeMembers() {
	step := roster.Plan(w.survey(w.leader))
	if step == (roster.Step{}) {
		return
	}
	i := w.index(step.Machine.Name)
	if i == w.leader {
		w.leader = w.index(w.leadership().Successors()[0].Machine)
		w.note("%s resigns as etcd's leader", step.Machine.Name)
		return
	}

	switch m := &w.machines[i]; step.Action {
	case roster.AddLearner:
		w.lastMember++
		m.member = roster.Member{ID: w.lastMember, RaftURL: m.RaftURL(), Learner: true}
	case roster.Promote:
		m.member.Learner = false
	case roster.RemoveMember:
		m.member = roster.Member{}
	default:
		panic(fmt.Sprintf("the model cannot %s", step.Action))
	}
	w.note("%s %s", step.Action, step.Machine.Name)
}

func (w *world) leadership() rolemove.Facts {
	var others []rolemove.Report
	for i := range w.machines {
		if i != w.leader && w.isVoter(i) {
			others = append(others, w.report(w.leader, i))
		}
	}
	return rolemove.OfEtcdLeader(w.report(w.leader, w.leader), others)
}

// moveLeader is the leader's watch of its own disk.
func (w *world) moveLeader() {
	if !w.report(w.leader, w.leader).SlowDisk() {
		return
	}
	d := rolemove.DecideLeader(w.leadership())
	if d == (rolemove.Decision{}) {
		return
	}

	from, to := w.leader, w.index(d.To)
	w.checkLeaderMove(from, to)
	w.remember(from, d.Move)
	w.leader = to
	w.note("etcd's leader moves to %s", d.To)
}

func (w *world) remember(i int, m rolemove.Move) {
	w.machines[i].attempts = append(w.machines[i].attempts, attempt{m, w.now})
}

// checkSelves is each machine's check of its own fitness for nodes.
func (w *world) checkSelves() {
	for i := range w.machines {
		m := &w.machines[i]
		f := rolemove.MachineFacts{Machine: m.Name, Address: m.Address, Mark: m.mark}
		doubt := m.mark != nil || m.noBucket
		for j := range w.nodes {
			if n := &w.nodes[j]; n.machine == i && n.Goal == fleet.Run {
				f.NodePorts = append(f.NodePorts, n.Port)
				doubt = doubt || w.anyMachine(func(voter int) bool { return w.isVoter(voter) && w.linked(voter, i) && !w.connects(voter, n) })
			}
		}
		if !doubt || !w.hasQuorum(i) {
			continue
		}

		if m.mark == nil {
			m.marked = w.now
		}
		f.Reports, f.MarkedFor = w.trial(i), w.now.Sub(m.marked)
		next, d := rolemove.Examine(f)
		if (next == nil) != (m.mark == nil) {
			w.note("%s is unfit: %v", m.Name, next != nil)
		}
		m.mark = next
		if d != (rolemove.Decision{}) {
			w.checkReplicasMove(i)
			w.remember(i, d.Move)
			w.note("the replicas leave %s", m.Name)
		}
	}
}

// complains reports whether a machine asks for a review of the primary: it cannot connect to it, or it has a node and
// has found that it alone lacks the bucket.
func (w *world) complains(i int, primary *node) bool {
	m := &w.machines[i]
	if !w.connects(i, primary) {
		return true
	}
	hasNode := slices.ContainsFunc(w.nodes, func(n node) bool { return n.machine == i })
	return m.noBucket && hasNode && w.hasQuorum(i) && rolemove.OfControlPlane(m.Name, w.trial(i)).Unfit()
}

// reviewPrimary is the review on each machine that has a replica, and has heard a complaint.
func (w *world) reviewPrimary() {
	for i := range w.machines {
		w.machines[i].stays = nil
	}
	primary := w.primaryNode()
	if primary == nil {
		return
	}

	for i := range w.nodes {
		n := &w.nodes[i]
		reviewer := &w.machines[n.machine]
		heard := func(from int) bool { return w.linked(from, n.machine) && w.complains(from, primary) }
		if n == primary || !w.isRegistered(n) || !w.anyMachine(heard) {
			continue
		}

		facts := w.shardFacts(n.machine)
		reviewer.stays = map[string]health.Stay{w.primary: rolemove.ExplainStay(facts)}
		d, successor := rolemove.DecidePrimary(facts)
		if d.To != reviewer.Name {
			continue
		}

		next := &w.nodes[w.nodeIndex(successor)]
		w.checkPrimaryMove(primary, next)
		w.remember(n.machine, d.Move)
		w.promote(next)
		w.note("the primary moves to %s", d.To)
		return
	}
}

// reconcile is a pass of the elected control plane, which places nodes with package placement.
func (w *world) reconcile() {
	if w.cluster.Name == "" {
		return
	}
	d := reconcile.Decide(w.reconcilerInput(w.firstMachine(w.hasQuorum)))
	w.status = d.Status
	for _, action := range d.Actions {
		switch a := action.(type) {
		case reconcile.Assign:
			w.assign(a)
		case reconcile.Unassign:
			w.nodes = slices.DeleteFunc(w.nodes, func(n node) bool { return n.Node == a.Node })
		case reconcile.Handover:
			w.promote(&w.nodes[w.nodeIndex(a.To)])
		default:
			panic(fmt.Sprintf("the model cannot %v", action))
		}
		w.note("%v", action)
	}
}

func (w *world) assign(a reconcile.Assign) {
	if i := w.nodeIndex(a.Node); i != none {
		w.nodes[i].Assignment = a.Assignment
		return
	}
	on := w.index(a.Host)
	w.nodes = append(w.nodes, node{Assignment: a.Assignment, machine: on, address: w.machines[on].At(a.Port)})
}

// guardRelays is each server's guard of its relay. No other decision depends on it, so it runs once they have settled.
func (w *world) guardRelays() {
	probes := make([]*probe.Report, len(w.machines))
	for i := range probes {
		probes[i] = w.probes(i)
	}

	for i := range w.machines {
		m := &w.machines[i]
		if m.dead {
			continue
		}
		others := map[string]*probe.Report{}
		for j, other := range w.machines {
			if j != i && w.linked(i, j) {
				others[other.Name] = probes[j]
			}
		}

		var cut []string
		for range relayChecks {
			m.ports, cut = m.ports.FollowedBy(probes[i], func() map[string]*probe.Report { return others })
		}
		if closed := len(cut) > 0; closed != m.portClosed {
			m.portClosed = closed
			w.note("the relay on %s has its port closed: %v", m.Name, closed)
		}
	}
}
