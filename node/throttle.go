package node

import (
	"context"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	// longestThrottle is how long a write waits while the head has room for it. Some clients time out after 2 s, and
	// send the write again.
	longestThrottle = 1500 * time.Millisecond
	// throttlePoll is how often the oldest waiting write checks whether it may run.
	throttlePoll = 5 * time.Millisecond
)

// headPressure is the state of the log head and its sealer that decides whether a write is throttled. Sizes are in bytes.
// The zero value throttles nothing.
type headPressure struct {
	limit int64
	used  int64 // by committed and queued writes

	paced     bool          // the sealer is behind, and not in an outage
	stalled   time.Duration // since the sealer has last freed room
	advancing bool          // it will probably do so in a moment
	allowed   bool          // writers have not used up their share of the last segment
}

// throttleRange returns the use of a head at which throttling starts, and that at which a write may find no room.
func throttleRange(limit int64) (start, end int64) {
	start = limit - limit/4
	refusal := limit - reserveFor(0, limit)
	end = refusal - min(max(refusal-start, 0)/2, etcdfence.DefaultMaxInline+wal.Overhead)
	return min(start, end), end
}

// holds reports whether a write that has waited for some time must wait longer.
func (h headPressure) holds(waited time.Duration) bool {
	if !h.paced || h.allowed {
		return false
	}

	start, end := throttleRange(h.limit)
	if waited >= longestThrottle {
		// It may be refused if it runs now. That is better than a timeout, unless room is about to come.
		return h.used > end && h.advancing
	}

	// The room opens evenly during a stall. So writes keep trickling, and only those are slowed that would use it up early.
	opened := int64(float64(end-start) * h.stalled.Seconds() / s3segments.LongestStall.Seconds())
	return h.used > start+opened
}

// throttle makes writes wait for the sealer, and lets the oldest go first.
type throttle struct {
	pressure func() headPressure

	mu      sync.Mutex
	waiting []*throttledWrite // oldest first
}

type throttledWrite struct {
	since time.Time
	first chan struct{} // it may have become the oldest
}

// wait blocks until a write that has waited since some time is the oldest, and may run. Another write can still take the room
// before it, and it then waits again in its former place.
func (t *throttle) wait(ctx context.Context, since time.Time) error {
	if !t.pressure().holds(time.Since(since)) {
		return nil
	}
	w := t.join(since)
	defer t.leave(w)

	for {
		var poll <-chan time.Time
		if t.isFirst(w) {
			if !t.pressure().holds(time.Since(since)) {
				return nil
			}
			poll = time.After(throttlePoll)
		}
		select {
		case <-poll:
		case <-w.first:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (t *throttle) join(since time.Time) *throttledWrite {
	t.mu.Lock()
	defer t.mu.Unlock()
	w := &throttledWrite{since: since, first: make(chan struct{}, 1)}
	at := sort.Search(len(t.waiting), func(i int) bool { return t.waiting[i].since.After(since) })
	t.waiting = slices.Insert(t.waiting, at, w)
	return w
}

func (t *throttle) isFirst(w *throttledWrite) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.waiting[0] == w
}

func (t *throttle) leave(w *throttledWrite) {
	t.mu.Lock()
	defer t.mu.Unlock()
	at := slices.Index(t.waiting, w)
	t.waiting = slices.Delete(t.waiting, at, at+1)
	if at > 0 || len(t.waiting) == 0 {
		return
	}
	select {
	case t.waiting[0].first <- struct{}{}:
	default:
	}
}
