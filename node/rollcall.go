package node

import (
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

const (
	// rollCallFor is how long a process that has just started waits for nodes that are registered and
	// silent. They may be dead, or have nothing new to say.
	rollCallFor = 2 * time.Second
	// rollCallEvery is how often it looks meanwhile, if the shard has no primary.
	rollCallEvery = 5 * time.Millisecond
)

// rollCall keeps a process that has just started from leading before the other nodes could say that etcd
// was put back (see outrun). What it first finds under nodes/ is as old as the log, so only later words count.
// The zero value has not seen nodes/ yet, and is open.
type rollCall struct {
	mu      sync.Mutex
	began   time.Time
	silent  []etcdfence.NodeInfo // as they were first found
	settled bool
}

// saw takes note of the shard's other nodes. The word of the primary will do for all: nobody has applied more.
func (r *rollCall) saw(now time.Time, peers []etcdfence.NodeInfo) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.began.IsZero() {
		r.began, r.silent = now, slices.Clone(peers)
	}
	primary := RolePrimary.String()
	r.silent = slices.DeleteFunc(r.silent, func(was etcdfence.NodeInfo) bool {
		i := slices.IndexFunc(peers, func(p etcdfence.NodeInfo) bool { return p.ID == was.ID })
		if i < 0 {
			return true
		}
		is := peers[i]
		spoke := is.Updated.After(was.Updated)
		if spoke && is.Started.Equal(was.Started) && (was.Role == primary || is.Role == primary) {
			r.settled = true
		}
		return spoke
	})
	r.settled = r.settled || len(r.silent) == 0
}

// logWentOn ends the call: a primary is at work on this log.
func (r *rollCall) logWentOn() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.settled = true
}

// open tells whether somebody's word is still waited for.
func (r *rollCall) open(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.settled && (r.began.IsZero() || now.Sub(r.began) < rollCallFor)
}
