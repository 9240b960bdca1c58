package endpoint

import (
	"slices"
	"time"
)

// Withdraw closes the primary port or cluster port of exactly these clusters, so that their clients try another host. The
// ports open again after period, unless another call prolongs it. A port that has just forwarded a client stays open.
//
// The result has an entry for each cluster whose port is closed: the loopback address that answers its probes meanwhile.
func (h *Holder) Withdraw(clusters []string, period time.Duration) map[string]string {
	h.mu.Lock()
	defer h.mu.Unlock()
	closed := map[string]string{}
	for name, c := range h.held {
		var closeFor time.Duration
		if slices.Contains(clusters, name) {
			closeFor = period
		}
		if r := c.main.Load(); r != nil {
			if addr := r.Withdraw(closeFor); addr != "" {
				closed[name] = addr
			}
		}
	}
	return closed
}
