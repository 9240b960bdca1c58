package relay

import "fmt"

// limitReached describes the limit that leaves no room for another client, or returns "". r.mu is held.
func (r *Relay) limitReached() string {
	clients := len(r.conns) - min(int(r.probes.Load()), maxProbes)
	if most := r.cfg.Most(); clients >= most {
		return fmt.Sprintf("%d clients, by this process's maxclients or its limit on open files", most)
	}
	if most := r.cfg.MostPending; most > 0 && clients-int(r.admitted.Load()) >= most {
		return fmt.Sprintf("%d clients that have sent nothing yet, or wait for their first node", most)
	}
	return ""
}
