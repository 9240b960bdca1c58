package probe

import "time"

// Suspects returns, by cluster, the shards whose primaries have accepted no TCP connection for some time, or have a
// clock that is ahead of a replica's. A shard may be listed twice.
func (p *Prober) Suspects(unconnectedFor time.Duration) map[string][]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := map[string][]int{}
	for name, w := range p.clusters {
		shards := w.connects.failing(unconnectedFor)
		if ahead := w.ahead.Load(); ahead != nil {
			shards = append(shards, *ahead...)
		}
		if len(shards) > 0 {
			all[name] = shards
		}
	}
	return all
}

// clocksAhead returns the shards in which a replica has outvoted the primary's clock for being ahead.
func (t targets) clocksAhead() (shards []int) {
	for shard, n := range t.primaries {
		if n.Clock.Skew > 0 && n.Clock.OutvotedBy != "" {
			shards = append(shards, shard)
		}
	}
	return shards
}
