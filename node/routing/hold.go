package routing

import (
	"time"

	"github.com/redoubtdb/redoubt/data/command"
)

// Cluster clients give up quickly on TRYAGAIN and CLUSTERDOWN, or do not retry at all. So a request that can
// be neither served nor redirected yet is held: it is postponed as under CLIENT PAUSE, and admitted again whenever the
// node's role, its slots or the view change. Nothing is locked meanwhile. A request that is held for
// cluster-hold-timeout has not run, and its connection is closed without a reply.

// ErrHeld means that a request must be held. It is the reply only for a client without a connection, which cannot wait.
const ErrHeld command.Error = "BUSY the request's slot is being moved, or its shard has no primary; try again later"

// A Waiter is the connection of a held request. It must be comparable, and its methods must not block.
type Waiter interface {
	// Sleep suspends the connection until a deadline, or until Wake is called.
	Sleep(until time.Time)
	Wake()
}

// Hold suspends w until ReleaseHeld, and returns false instead if its request has timed out. The caller keeps
// deadline between the attempts of one request, and passes 0 in it for the first.
func (r *Router) Hold(w Waiter, deadline *time.Duration) bool {
	now := time.Since(r.env.Started)
	if *deadline == 0 {
		*deadline = now + r.HoldTimeout()
	}
	if now >= *deadline {
		return false
	}
	if r.held == nil {
		r.held = map[Waiter]struct{}{}
	}
	r.held[w] = struct{}{}
	w.Sleep(r.env.Started.Add(*deadline))
	return true
}

// HoldTimeout returns cluster-hold-timeout.
func (r *Router) HoldTimeout() time.Duration {
	return time.Duration(r.Settings.HoldTimeout) * time.Millisecond
}

// ReleaseHeld wakes all held requests, so that they are routed again.
func (r *Router) ReleaseHeld() {
	for w := range r.held {
		w.Wake()
	}
	clear(r.held)
}

// Forget removes a connection that no longer waits.
func (r *Router) Forget(w Waiter) { delete(r.held, w) }

// Held returns the number of held requests.
func (r *Router) Held() int { return len(r.held) }
