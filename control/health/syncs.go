package health

import (
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
)

// Syncs are an etcd member's latest measurements, oldest first. Each is the mean duration of the fsync calls on its
// log during about three seconds. Periods without a call are left out.
type Syncs []time.Duration

// With adds a measurement, and drops those that no rule looks at.
func (s Syncs) With(latest time.Duration) Syncs {
	return slices.Concat(s, Syncs{latest}).last(condition.VerySlowSyncRounds)
}

func (s Syncs) last(n int) Syncs { return s[max(0, len(s)-n):] }

// Sustained returns the duration that each of the last n measurements has reached, or 0 if there are fewer.
func (s Syncs) Sustained(n int) time.Duration {
	if len(s) < n {
		return 0
	}
	return slices.Min(s.last(n))
}

// SlowerThan reports whether the last n measurements were all slow, and a peer's were clearly better. Machines do not
// measure in step, so the peer's worst of a longer time counts: a stall of a shared disk then blames neither.
func (s Syncs) SlowerThan(peer Syncs, n int) bool {
	own := s.Sustained(n)
	return own >= condition.SlowSync && len(peer) > 0 && own >= condition.SlowSyncFactor*peer.Worst(n)
}

// Worst returns the longest measurement that can overlap another machine's last n, or 0 if there is none.
func (s Syncs) Worst(n int) time.Duration {
	if len(s) == 0 {
		return 0
	}
	return slices.Max(s.last(n + 1))
}
