package placement

import (
	"maps"
	"slices"
)

// Candidate is a node that can be its shard's primary.
type Candidate struct{ Host, AZ string }

// Failover makes another candidate the primary. Both fields are indexes into the argument of SpreadPrimaries.
type Failover struct{ Shard, To int }

// SpreadPrimaries returns failovers that together spread the primaries more evenly: over the zones, or else over the
// hosts at no cost to the zones. Each shard's first candidate is its primary. Repeated calls end with no failover.
//
// One failover is not always enough: the shards of a crowded zone may have no replica in the emptiest one. The result is
// then a chain, in which each zone between the two gains a primary and loses another.
func SpreadPrimaries(shards [][]Candidate) []Failover {
	zones, hosts, zoneOf := map[string]int{}, map[string]int{}, map[string]string{}
	for _, nodes := range shards {
		zones[nodes[0].AZ]++
		hosts[nodes[0].Host]++
		for _, n := range nodes {
			zoneOf[n.Host] = n.AZ
		}
	}
	if found := chain(shards, func(c Candidate) string { return c.AZ }, func(from, to string) bool { return zones[from] > zones[to]+1 }); found != nil {
		return found
	}
	return chain(shards, func(c Candidate) string { return c.Host }, func(from, to string) bool {
		return hosts[from] > hosts[to]+1 && (zoneOf[from] == zoneOf[to] || zones[zoneOf[from]] > zones[zoneOf[to]])
	})
}

// chain searches breadth first for failovers whose net effect is to move one primary to a better place.
func chain(shards [][]Candidate, place func(Candidate) string, better func(from, to string) bool) []Failover {
	led := map[string][]int{}
	for i, nodes := range shards {
		led[place(nodes[0])] = append(led[place(nodes[0])], i)
	}
	for _, from := range slices.Sorted(maps.Keys(led)) {
		paths := map[string][]Failover{from: nil}
		for queue := []string{from}; len(queue) > 0; queue = queue[1:] {
			for _, shard := range led[queue[0]] {
				for i, n := range shards[shard] {
					to := place(n)
					if _, seen := paths[to]; seen {
						continue
					}
					if paths[to] = append(slices.Clip(paths[queue[0]]), Failover{shard, i}); better(from, to) {
						return paths[to]
					}
					queue = append(queue, to)
				}
			}
		}
	}
	return nil
}
