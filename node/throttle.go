package node

import (
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// longestThrottle is how long a write waits while the head has room for it. Some clients time out after 2 s, and
// send the write again.
const longestThrottle = 1500 * time.Millisecond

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

// state is the room for a write that has waited for some time.
func (h headPressure) state(waited time.Duration) flow.State {
	if !h.paced {
		return flow.WideOpen
	}
	if start, _ := throttleRange(h.limit); h.used <= start {
		return flow.WideOpen
	}
	return flow.OpenIf(!h.holds(waited))
}
