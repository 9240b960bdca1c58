package health

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
)

// Stay is a server's reason not to move a suspected primary. The zero value is none.
type Stay struct {
	Why    string `json:"why"`              // completes "because"
	Advice string `json:"advice,omitempty"` // may contain {cluster}
}

// FailoverAdvice is for a Stay whose reason does not speak against a failover.
const FailoverAdvice = "To move it now, run `redoubt failover --cluster {cluster}`."

// MovesOff is the Stay while automatic moves are turned off.
var MovesOff = Stay{"automatic moves are off", FailoverAdvice + " `redoubt server set --automatic-moves on` turns them on."}

// explainStay adds to the conditions that a move of the primary would end why there is none.
func (s subject) explainStay(c Cluster, primary Node) {
	stay, reviewed := s.stayOf(c, primary)
	if stay.Why == "" {
		return
	}
	for i, found := range s.health.Conditions {
		if found.Cluster != s.cluster || !s.callsForMove(found, primary, reviewed) {
			continue
		}
		advice := fmt.Sprintf("%s stays the primary, because %s.", primary.ID, stay.Why)
		if stay.Advice != "" {
			advice += " " + complete(withShard(stay.Advice, c, primary.Shard), s.cluster, "")
		}
		if found.Code == condition.PrimaryUnreachable { // its usual advice covers all cases
			found.Advice = "Check the firewall of the primary's server."
		}
		s.health.Conditions[i].Advice = found.Advice + " " + advice
	}
}

func (s subject) callsForMove(found wire.Condition, primary Node, reviewed bool) bool {
	switch found.Code {
	case condition.PrimaryUnreachable:
		return found.Part == fmt.Sprint("shard ", primary.Shard)
	case condition.EndpointDown: // most of its causes are not the primary's
		return reviewed
	case condition.BucketUnreachable: // in an outage of the bucket, a failover or a drain does harm
		return found.Part == primary.ID && (reviewed || s.oneMachineLacksBucket())
	}
	return false
}

func (s subject) oneMachineLacksBucket() bool {
	reading, failing := 0, 0
	for _, m := range s.machines {
		if v := m.Vitals; v != nil && v.BucketError != "" {
			failing++
		} else if v != nil && v.BucketChecked {
			reading++
		}
	}
	return reading >= 2 && failing == 1
}

// stayOf returns the result of a server's review, or why no server makes one.
func (s subject) stayOf(c Cluster, primary Node) (_ Stay, reviewed bool) {
	if len(s.machines) > 1 && !slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Shard == primary.Shard && n.ID != primary.ID }) {
		machine := cmp.Or(c.machineOf(primary.ID), "SERVER")
		return Stay{"its shard has no replica", fmt.Sprintf("To replace it with a node on another server, run `redoubt server drain %s`.", machine)}, false
	}
	for _, m := range s.machines {
		switch v := m.Vitals; {
		case v == nil:
		case v.MovesOff:
			return MovesOff, false
		case v.Stays[primary.ID].Why != "":
			return v.Stays[primary.ID], true
		}
	}
	return Stay{}, false
}

// checkFlapping reports a fault that ends each time before it would count as an outage, or cause a move.
func (s subject) checkFlapping(c Cluster, primary Node, witnesses []witness) {
	var names []string
	for _, w := range witnesses {
		if r := w.Primaries[primary.Shard]; r.Node == primary.ID && r.Interruptions >= condition.InterruptionsPerMinute {
			names = append(names, w.name)
		}
	}
	if len(names) > 0 {
		s.advise(condition.ConnectionsFailing, warning, fmt.Sprintf("connections from %s to %s, the primary of %s, fail intermittently", enumerate(names), primary.ID, s.part),
			withShard("Check the firewall and the network for packet loss. If the fault is on the primary's server, run `redoubt failover --cluster {cluster}`.", c, primary.Shard))
	}
}
