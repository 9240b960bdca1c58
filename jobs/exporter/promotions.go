package exporter

import (
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// promotions records the targets that a sync must not erase. It covers the whole cluster, because a resharding
// changes which shard a port serves. Its JSON form is stored.
type promotions struct {
	Targets []promotedTarget `json:"targets,omitempty"`
	// Allowed are the lineages of the replicas that may sync although there are Targets.
	Allowed []string `json:"allowed,omitempty"`
	// Released are the histories of the targets that the operator has removed since the last switch.
	Released []string `json:"released,omitempty"`
}

// promotedTarget is a server that a switch may have promoted.
type promotedTarget struct {
	Address  string `json:"address"`
	History  string `json:"history"`            // its replication ID before the promotion
	Exporter string `json:"exporter,omitempty"` // the address that it replicated from
	Keys     int64  `json:"keys,omitempty"`
	Finished bool   `json:"finished,omitempty"` // the switch has seen the promotion of all targets
}

// lineage returns the start of a replication ID. An allowed replica keeps it through full syncs, and a promotion
// replaces it with a random one.
func lineage(replicationID string) string { return replicationID[:min(len(replicationID), 20)] }

// admits reports whether a replica that presents a replication ID may sync.
//
// A promoted target cannot be recognized: after a restart, it may have another address and present no ID at all.
// So a replica has to prove that it is an allowed one.
func (ps *promotions) admits(replicationID string) bool {
	return len(ps.Targets) == 0 || slices.Contains(ps.Allowed, lineage(replicationID))
}

func (ps *promotions) allow(replicationID string) {
	if !ps.admits(replicationID) {
		ps.Allowed = append(ps.Allowed, lineage(replicationID))
	}
}

func (ps *promotions) find(history string) (promotedTarget, bool) {
	i := slices.IndexFunc(ps.Targets, func(t promotedTarget) bool { return t.History == history })
	if i < 0 {
		return promotedTarget{}, false
	}
	return ps.Targets[i], true
}

// protect adds a target. That ends the current export, and with it all exceptions.
func (ps *promotions) protect(t promotedTarget) {
	ps.Targets = append(slices.DeleteFunc(ps.Targets, func(old promotedTarget) bool { return old.Address == t.Address }), t)
	ps.Allowed, ps.Released = nil, nil
}

// include adds the targets that only the log names, because the switch was run by an earlier version or in the other
// region, or because etcd has lost the record.
func (ps *promotions) include(stops ...*keyspace.ExportStop) {
	for _, stop := range stops {
		if !stop.Committed() || slices.Contains(ps.Released, stop.History) {
			continue
		}
		if _, known := ps.find(stop.History); !known {
			ps.Targets = append(ps.Targets, promotedTarget{Address: stop.Target, History: stop.History})
		}
	}
}

// release removes the target at an address, if there is one.
func (ps *promotions) release(address string) {
	var kept []promotedTarget
	for _, t := range ps.Targets {
		if strings.EqualFold(t.Address, address) {
			ps.Released = append(ps.Released, t.History)
		} else {
			kept = append(kept, t)
		}
	}
	ps.Targets = kept
}

func (ps *promotions) addresses() (all []string) {
	for _, t := range ps.Targets {
		all = append(all, t.Address)
	}
	slices.Sort(all)
	return slices.Compact(all)
}
