package node

import (
	"maps"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/locality"
)

// mustStay reports whether a primary refuses an automatic failover, because that could make things worse.
func mustStay(n *Node, p *leadership) bool {
	if p.standby {
		return true
	}
	// Writes that wait for object storage could not be committed, and the node would have to reload without it.
	stuck := p.progress.QueuedBytes() > 0 && p.queueStuck()
	return stuck || n.repair.Irreplaceable() || n.region.Mode().Phase != etcdfence.Writing
}

// unfitNodes are those that a failover has recently named as unfit. The zero value is ready.
type unfitNodes struct {
	mu    sync.Mutex
	until map[string]time.Time // by ID
}

func (u *unfitNodes) add(id string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.until == nil {
		u.until = map[string]time.Time{}
	}
	maps.DeleteFunc(u.until, func(_ string, until time.Time) bool { return time.Now().After(until) })
	u.until[id] = time.Now().Add(locality.UnfitFor)
}

func (u *unfitNodes) has(id string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return time.Now().Before(u.until[id])
}
