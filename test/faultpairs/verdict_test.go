package faultpairs

import (
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
)

// A failure is a broken expectation. The expectations use the world's true state, which no machine knows.
type failure string

const (
	// Can the application write?
	outage     failure = "outage"      // no, although a machine with a quorum could serve the shard
	cutOff     failure = "cut-off"     // not through some server, although all servers reach a replica, and a move is allowed
	trap       failure = "trap"        // a relay accepts clients that it cannot serve, although it hears of one that can
	slowWrites failure = "slow-writes" // only slowly, although another leader of etcd would halve the time

	// Would it survive another loss, and does health say so?
	notCritical  failure = "not-critical"  // it cannot write, and health is not critical on some server
	notRedundant failure = "not-redundant" // one more loss would stop writes, and `server ls` says Redundant
	notWarned    failure = "not-warned"    // one more loss would stop writes, and health is ok on some server

	// Did the moves do only good?
	badMove  failure = "bad-move" // one has improved nothing, or has taken the primary from the application
	restless failure = "restless" // the decisions never come to rest
)

// serves reports whether a primary on a machine would take the application's writes. The application has a sidecar on
// a machine of its own, so no cut link affects it, but every filter does.
func (w *world) serves(i int) bool {
	m := &w.machines[i]
	return w.hasQuorum(i) && !m.filtered && !m.noBucket
}

func (w *world) writes() bool {
	primary := w.primaryNode()
	return primary != nil && w.serves(primary.machine)
}

// unconnected counts the servers with a quorum that cannot connect to a node.
func (w *world) unconnected(n *node) (count int) {
	for i := range w.machines {
		if w.hasQuorum(i) && !w.connects(i, n) {
			count++
		}
	}
	return count
}

func (w *world) checkPrimaryMove(from, to *node) {
	was, next := &w.machines[from.machine], &w.machines[to.machine]
	helps := w.unconnected(to) < w.unconnected(from) || was.noBucket && !next.noBucket
	harms := !was.filtered && next.filtered || w.serves(from.machine) && !w.serves(to.machine)
	if !helps || harms {
		w.mistakes = append(w.mistakes, badMove)
	}
}

func (w *world) checkReplicasMove(from int) {
	if w.serves(from) {
		w.mistakes = append(w.mistakes, badMove)
	}
}

func (w *world) checkLeaderMove(from, to int) {
	if next := w.commitTime(to); next == 0 || next >= w.commitTime(from) {
		w.mistakes = append(w.mistakes, badMove)
	}
}

// suffer applies a fault to a copy of the world, and returns that once it has settled.
func (w *world) suffer(f fault) *world {
	next := w.clone()
	f.apply(next)
	if !next.settle(nil) {
		next.mistakes = append(next.mistakes, restless)
	}
	next.guardRelays()
	return next
}

// survivesAnyLoss reports whether writes resume after the loss of any one machine.
func (w *world) survivesAnyLoss() bool {
	return !w.anyMachine(func(i int) bool {
		next := w.clone()
		next.machines[i].dead = true
		next.settle(next.writes)
		return !next.writes()
	})
}

func (w *world) healthOn(i int) wire.Health { return health.Derive(w.healthFacts(i)) }

// saysRedundant is the verdict of `redoubt server ls` on a machine.
func (w *world) saysRedundant(i int) bool {
	redundant, _ := w.survey(i).Redundancy()
	return redundant && w.hasQuorum(i) && health.Fragility(w.healthFacts(i)) == ""
}

// failures returns the broken expectations of a world that has settled.
func (w *world) failures() []failure {
	all := slices.Clone(w.mistakes)
	add := func(f failure, found bool) {
		if found {
			all = append(all, f)
		}
	}

	if w.writes() {
		add(cutOff, w.hasAvoidableCut() && !w.hasMovedTwice())
		add(trap, w.anyMachine(w.trapsClients))
		add(slowWrites, w.hasAvoidableDelay())

		redundant := w.anyMachine(w.saysRedundant)
		ok := w.anyMachine(func(i int) bool { return w.hasQuorum(i) && w.healthOn(i).State == wire.SeverityOK })
		fragile := (redundant || ok) && !w.survivesAnyLoss()
		add(notRedundant, redundant && fragile)
		add(notWarned, ok && fragile)
	} else {
		add(outage, w.anyMachine(w.serves))
		add(notCritical, w.anyMachine(func(i int) bool { return !w.machines[i].dead && w.healthOn(i).State != wire.SeverityCritical }))
	}

	slices.Sort(all)
	return slices.Compact(all)
}

// hasMovedTwice reports whether the documented limit of two moves an hour keeps the primary where it is.
func (w *world) hasMovedTwice() bool {
	return w.anyMachine(func(i int) bool {
		return strings.Contains(w.machines[i].stays[w.primary].Why, "twice in the last hour")
	})
}

func (w *world) hasAvoidableCut() bool {
	servesAll := func(n node) bool { return n.loaded && w.serves(n.machine) && w.unconnected(&n) == 0 }
	return w.unconnected(w.primaryNode()) > 0 && slices.ContainsFunc(w.nodes, servesAll)
}

func (w *world) trapsClients(i int) bool {
	primary := w.primaryNode()
	hearsOfBetter := w.anyMachine(func(j int) bool { return w.linked(i, j) && w.connects(j, primary) })
	return !w.connects(i, primary) && hearsOfBetter && !w.machines[i].portClosed
}

func (w *world) hasAvoidableDelay() bool {
	now := w.commitTime(w.leader)
	return now >= condition.SlowSync && w.anyMachine(func(i int) bool { return w.commitTime(i) > 0 && 2*w.commitTime(i) <= now })
}
