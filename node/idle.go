package node

import (
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// Requests to object storage are billed, and little can change there while a shard is not written to. So the
// nodes of an idle shard take turns at the ownership check (see watchOwner), and space out their other checks.
const (
	// idleAfter is how long a shard must have been without activity to be idle.
	idleAfter = 2 * time.Minute
	// idleCheckMax is the longest interval between two checks of an idle shard.
	idleCheckMax = 30 * time.Minute
)

// activity tracks since when nothing has happened in the shard. The zero value is ready to use.
type activity struct {
	mu             sync.Mutex
	logged, sealed uint64
	last           time.Time
}

// idleFor is for how long the node has seen no write, seal, snapshot or outage of object storage.
// It samples these, so it errs toward a shorter time.
func (n *Node) idleFor() time.Duration {
	logged, sealed := n.logged.Load(), n.sealedUpTo()
	busy := n.segments.Unavailable() || slices.ContainsFunc(n.replicas(), func(i etcdfence.NodeInfo) bool { return !i.Snapshotting.IsZero() })
	a := &n.activity
	a.mu.Lock()
	defer a.mu.Unlock()
	if busy || a.last.IsZero() || logged != a.logged || sealed != a.sealed {
		a.logged, a.sealed, a.last = logged, sealed, time.Now()
	}
	return time.Since(a.last)
}

// checkDue reports whether a periodic check of object storage should run, given when it last succeeded.
func (n *Node) checkDue(last time.Time) bool { return time.Since(last) >= idlePause(n.idleFor()) }

// idlePause is the least time between two checks of a shard. It doubles with each check while the shard is idle.
func idlePause(idleFor time.Duration) time.Duration {
	if idleFor < idleAfter {
		return 0
	}
	return min(idleFor/2, idleCheckMax)
}
