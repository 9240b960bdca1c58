package reconcile

import (
	"cmp"
	"slices"

	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// awaitRepair reports whether the shard's nodes disagree with each other or with the log, or storage cannot restore the data.
// Any node may then have the only correct copy, so none that has data is stopped or restarted.
// Certificates are still renewed, which needs no restart.
func (s *shardDecider) awaitRepair() bool {
	i := slices.IndexFunc(s.run, func(m *member) bool {
		// A replica that delays its reload has nothing to lose, and an upgrade or another machine may be its cure.
		return m.node != nil && (m.node.Repair.Quarantine != "" && m.node.Repair.ReloadAt.IsZero() || m.node.Repair.Disputed)
	})
	switch {
	case i >= 0:
		s.pend("shard %d is waiting for the repair of node %s", s.i, s.run[i].Node)
		if r := s.run[i].node.Repair; r.Halted || r.Disputed {
			s.block("node %s and the log disagree: run %s", s.run[i].Node, verdict.RepairCommands(s.in.Cluster.Name, s.i))
		}
	case s.in.Damage[s.i].Critical && slices.ContainsFunc(s.run, (*member).serving):
		s.pend("shard %d is waiting for the repair of its storage, without which no node can restart: see `redoubt verify --cluster %s`", s.i, s.in.Cluster.Name)
	case slices.ContainsFunc(s.run, (*member).keepsWrites): // it seems to have no data, but may have the only copy
		s.pend("shard %d is waiting for its former primary to commit or discard its last writes", s.i)
	default:
		return false
	}
	for _, m := range s.run {
		if m.alive() && m.class == staying && m.outdated != "" && m.node != nil && m.node.Repair.Halted && m.node.Applied == 0 {
			s.restart(m) // it could not load, which another version may fix
			break
		}
		if m.alive() && s.reissue(m) {
			break
		}
	}
	return true
}

// byReliability orders the successors of a primary. A node whose data keeps differing, or whose clock is outvoted, comes last.
// Among the others, one with the bucket comes before one without.
func byReliability(a, b *member) int {
	rank := func(m *member) int {
		if m.node == nil {
			return 0
		}
		return m.node.Unreliability()
	}
	return cmp.Or(rank(a)-rank(b), b2i(a.noBucket() != "")-b2i(b.noBucket() != ""))
}
