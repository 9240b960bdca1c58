package node

import (
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
)

const (
	// rollCallFor is how long other nodes get to reconnect to etcd and register. They need about a third of a
	// second, or a second more if etcd's host dropped packets.
	rollCallFor = 2 * time.Second
	// rollCallEvery is how often a node checks meanwhile, if the shard has no primary.
	rollCallEvery = 5 * time.Millisecond
	// contactLapse is how long a node may go without renewing its registration before it must assume that etcd
	// was restored meanwhile.
	contactLapse = etcdfence.DefaultNodeTTL
)

// rollCall keeps a node from leading until the other nodes have had time to report entries that etcd lost in a
// restore from a backup (see outrun). It begins when the node first reaches etcd, and again after every lapse in
// contact. It waits even if no other node is registered: the backup may be older than their registrations.
//
// The first roll call ends early on a sign of a live primary. Later ones do not, because a node that catches up
// cannot tell old signs from new ones. The zero value has not reached etcd yet, and is open.
type rollCall struct {
	mu          sync.Mutex
	began, last time.Time // of the current period of contact
	lapsed      bool      // it is not the first
	verified    time.Time // began, as of the last verification
	listed      bool
	first       []etcdfence.NodeInfo // peers as first listed, which may be as old as the backup
	settled     bool                 // the first roll call is over

	segments []s3segments.SegmentInfo // as last listed by checkSegments, whose goroutine owns them
}

// reached notes a successful renewal of the node's registration.
func (r *rollCall) reached(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.outOfContact(now) {
		r.began, r.lapsed = now, !r.began.IsZero()
	}
	r.last = now
}

// outOfContact also reads the wall clock: the monotonic one stops while a machine is suspended.
func (r *rollCall) outOfContact(now time.Time) bool {
	return r.last.IsZero() || max(now.Sub(r.last), now.Round(0).Sub(r.last.Round(0))) > contactLapse
}

// saw notes the shard's other nodes. An update from the primary speaks for all: no node has applied more. So does
// the end of its registration: either it shut down in contact with this etcd, or etcd has been up for a whole lease.
func (r *rollCall) saw(peers []etcdfence.NodeInfo) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.listed {
		r.listed, r.first = true, slices.Clone(peers)
	}
	r.settled = r.settled || slices.ContainsFunc(r.first, func(was etcdfence.NodeInfo) bool { return primaryAnswered(was, peers) })
}

func primaryAnswered(was etcdfence.NodeInfo, peers []etcdfence.NodeInfo) bool {
	primary := RolePrimary.String()
	i := slices.IndexFunc(peers, func(p etcdfence.NodeInfo) bool { return p.ID == was.ID })
	if i < 0 {
		return was.Role == primary
	}
	is := peers[i]
	return is.Updated.After(was.Updated) && is.Started.Equal(was.Started) && (was.Role == primary || is.Role == primary)
}

// logWentOn ends the first roll call: a primary is writing to this log.
func (r *rollCall) logWentOn() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.settled = true
}

// open reports whether the node must still wait. With needless set, the first roll call is skipped.
func (r *rollCall) open(now time.Time, needless bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.listed || r.outOfContact(now) {
		return true
	}
	return now.Sub(r.began) < rollCallFor && (r.lapsed || !r.settled && !needless)
}

// unverified returns the beginning of the current period of contact, and whether it follows a lapse since which
// the log has not been compared with the other nodes and with object storage.
func (r *rollCall) unverified() (period time.Time, due bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.began, r.lapsed && !r.verified.Equal(r.began)
}

func (r *rollCall) markVerified(period time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.verified = period
}
