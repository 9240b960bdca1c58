package rolemove

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
)

// Replicas is the role of having replicas. All machines share it, so at most two lose theirs in an hour.
const Replicas Role = "replicas"

// UnfitAfter is how long a machine must have been unfit before it loses its replicas. A replacement has to load all
// data, and no client waits for it.
const UnfitAfter = time.Minute

// MachineFacts describe a machine that examines itself.
type MachineFacts struct {
	Machine, Address string
	NodePorts        []int            // of the nodes that it is to run
	Listening        []int            // those among them that were in use before and after the trial
	Mark             *fleet.Unfitness // as etcd has it; nil: none
	MarkedFor        time.Duration
	Reports          []Report // of all machines, with a trial of Addresses
	Held             bool     // as in Facts
}

// Addresses returns what a trial must try, by port. That includes the ports of the mark, also if no node is left.
func (m MachineFacts) Addresses() map[int]string {
	ports := m.NodePorts
	if m.Mark != nil {
		ports = slices.Concat(ports, m.Mark.Ports)
	}

	all := map[int]string{}
	for _, port := range ports {
		all[port] = net.JoinHostPort(m.Address, strconv.Itoa(port))
	}
	return all
}

// Examine returns the machine's next mark, or nil if it is fit. A fault stays in the mark until a trial shows that it
// has ended. The decision is the request to replace the machine's replicas, at the moment when that is made.
func Examine(m MachineFacts) (*fleet.Unfitness, Decision) {
	var before, next fleet.Unfitness
	if m.Mark != nil {
		before = *m.Mark
	}
	f := Among(m.Reports, Replicas, m.Machine, LostBucket)
	f.Held = m.Held

	addresses := m.Addresses()
	for _, port := range slices.Sorted(maps.Keys(addresses)) {
		address := addresses[port]
		evidence := Unreachable(m.Reports, address)
		// A node that restarts accepts no connections either.
		open := f.Holder.Ports[address] == Works || slices.Contains(m.Listening, port)
		filtered := evidence != "" && open
		if !filtered && slices.Contains(before.Ports, port) && !f.othersReach(address) {
			filtered, evidence = true, before.Unreachable
		}
		if !filtered {
			continue
		}

		next.Ports = append(next.Ports, port)
		if next.Unreachable == "" {
			next.Unreachable = evidence
		}
	}

	if f.Unfit() {
		next.NoBucket = LostBucket(f.Holder, f.better()[0])
	} else if f.Holder.Bucket != Works {
		next.NoBucket = before.NoBucket
	}
	if next.Reason() == "" {
		return nil, Decision{}
	}

	next.Replace = before.Replace && !f.movesOff()
	if next.Replace || m.MarkedFor < UnfitAfter || len(m.NodePorts) == 0 || !f.mayMove() {
		return &next, Decision{}
	}
	next.Replace = true
	return &next, Decision{Move{Role: Replicas, From: m.Machine}, next.Reason()}
}

// othersReach reports whether another machine can connect to an address, and those that cannot are no majority.
func (f Facts) othersReach(address string) bool {
	reaches := func(r Report) bool { return r.Ports[address] == Works }
	return slices.ContainsFunc(f.Others, reaches) && Unreachable(f.reports(), address) == ""
}
