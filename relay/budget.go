package relay

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/relay/resume"
)

// Limits of what is kept for resumption, in bytes. A connection beyond maxKept or sharedMemory is forwarded as usual, but
// is not resumable until the primary has caught up with it.
const (
	// maxKept is how many unconfirmed bytes one connection keeps.
	maxKept = 4 << 20
	// ownMemory is what each connection may use whatever the others do. The number of clients bounds its total.
	ownMemory = 16 << 10
	// sharedMemory is what all connections of a process may use beyond that.
	sharedMemory = 64 << 20
	// digestFrom is the use of sharedMemory from which replies are kept as a hash. They cannot wait, because the node
	// would take their client for a slow reader.
	digestFrom = sharedMemory / 2
	// waitFrom is the use from which requests wait. The rest is for those that may not.
	waitFrom = sharedMemory / 4 * 3
)

// budget is sharedMemory, and the queue of requests that wait for it.
type budget struct {
	shared  atomic.Int64  // bytes in use
	waiting atomic.Bool   // the queue is not empty
	grants  atomic.Uint64 // to claims in the queue

	mu     sync.Mutex
	queue  []*claim
	jammed bool // the queue has stalled, so no request joins it until one fits again
}

// share is one connection's part of the budget. The connection's lock guards it.
type share struct {
	charged  int64
	reserved int64  // the least that is charged
	until    uint64 // the end of the request that is reserved for, or skipped
	skips    bool   // that request is too large to keep
}

// claim is a request's place in the queue.
type claim struct {
	size    int64
	granted chan struct{} // closed when size is added to the budget's use
}

// reserve takes size bytes if it can. Otherwise it returns a place in the queue, unless that is jammed.
func (b *budget) reserve(size int64) (_ *claim, reserved bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) == 0 && b.take(size) {
		return nil, true
	}
	if b.jammed {
		return nil, false
	}

	c := &claim{size: size, granted: make(chan struct{})}
	b.queue = append(b.queue, c)
	b.waiting.Store(true)
	b.grant() // memory may have been returned before waiting was set
	return c, false
}

// take is called with mu held.
func (b *budget) take(size int64) bool {
	if b.shared.Load()+size > waitFrom {
		return false
	}
	b.shared.Add(size)
	b.jammed = false
	return true
}

// grant serves the queue in order. mu is held.
func (b *budget) grant() {
	for len(b.queue) > 0 && b.take(b.queue[0].size) {
		close(b.queue[0].granted)
		b.queue = b.queue[1:]
		b.grants.Add(1)
	}
	b.waiting.Store(len(b.queue) > 0)
}

// leave ends a claim, and reports whether it was granted. jam says that it has waited in vain.
func (b *budget) leave(c *claim, jam bool) (granted bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.queue, c)
	if i < 0 {
		return true
	}
	b.queue = slices.Delete(b.queue, i, i+1)
	b.jammed = b.jammed || jam
	b.grant()
	return false
}

// set changes what a connection is charged, and returns the budget's use.
func (b *budget) set(sh *share, bytes int64) int64 {
	change := bytes - sh.charged
	sh.charged = bytes
	total := b.shared.Add(change)
	if change < 0 && b.waiting.Load() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.grant()
	}
	return total
}

// release follows the end of a connection.
func (b *budget) release(sh *share) { b.set(sh, 0) }

// charge applies the limits to a ledger that has changed.
func (b *budget) charge(l *resume.Ledger, sh *share) {
	if sh.skips {
		l.ForgetRequests()
		sh.skips = l.Received() < sh.until
	}
	if sh.charged == 0 && l.Memory() <= ownMemory {
		return
	}

	if l.KeptReplies() > ownMemory/2 && (b.shared.Load() > digestFrom || l.Kept() > maxKept) {
		l.DigestReplies()
	}
	if l.Confirmed().In >= sh.until && l.Memory() <= ownMemory { // a pipeline keeps its reservation for its next request
		sh.reserved = 0
	}
	had, needs := sh.charged, max(sh.reserved, int64(l.Memory()-ownMemory))
	if total := b.set(sh, needs); l.Kept() > maxKept || needs > had && total > sharedMemory {
		l.Forget(ownMemory)
		sh.reserved = 0
		b.set(sh, 0)
	}
}

// crowded reports whether a ledger should take no more requests for now.
func (b *budget) crowded(l *resume.Ledger, sh *share) bool {
	return l.Kept()+loopBuffer > maxKept || sh.charged > sh.reserved && b.shared.Load() > waitFrom
}
