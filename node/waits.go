package node

import (
	"time"

	"github.com/redoubtdb/redoubt/node/flow"
)

// longestWaits returns the longest recent wait for each budget, by its name, as health and metrics report it.
func longestWaits(delays []flow.Delay, primary bool) map[string]time.Duration {
	waits := make(map[string]time.Duration, len(delays))
	for _, d := range delays {
		// Only writes wait for the other budgets. On a former primary, they have waited for the failover,
		// which has its own conditions, and no change to this node would help them.
		if !primary && d.Budget != flow.ClientMemory {
			d.Longest = 0
		}
		waits[string(d.Budget)] = d.Longest
	}
	return waits
}
