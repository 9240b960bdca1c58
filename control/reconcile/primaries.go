package reconcile

import (
	"slices"

	"github.com/redoubtdb/redoubt/control/placement"
)

// spreadTries is how often a failover that only spreads the primaries is requested.
const spreadTries = 3

// spreadPrimaries ends each change of the nodes with the failovers that spread the primaries over zones and hosts.
// At other times the primaries stay where a crash or an operator has put them.
func (d *decider) spreadPrimaries() {
	if !d.status.SpreadingPrimaries || !d.settled() {
		return
	}
	var shards []*shardDecider
	var candidates [][]placement.Candidate
	for _, n := range d.shards {
		s := d.examine(n)
		asked := s.st.Asked
		open := asked != nil && asked.Epoch == leaderEpoch(s.st.Leader)
		if open && d.in.Now.Before(asked.At.Add(d.in.Policy.HandoverRetry)) {
			d.pend("failing over shard %d", n)
			return
		}
		if !s.led() {
			continue
		}
		s.run = slices.DeleteFunc(s.run, func(m *member) bool { return !m.leader && m.alive() && m.host.Unfit != nil })
		slices.SortStableFunc(s.run, func(a, b *member) int { return b2i(b.leader) - b2i(a.leader) })
		if open && asked.Tries >= spreadTries {
			s.run = s.run[:1]
		}
		var nodes []placement.Candidate
		for _, m := range s.run {
			nodes = append(nodes, placement.Candidate{Host: m.Host, AZ: m.az})
		}
		shards, candidates = append(shards, s), append(candidates, nodes)
	}
	failovers := placement.SpreadPrimaries(candidates)
	for _, f := range failovers {
		s := shards[f.Shard]
		s.handover(s.run[0], []*member{s.run[f.To]}, "to spread the primaries over zones and hosts")
	}
	d.status.SpreadingPrimaries = len(failovers) > 0
}
