package wal

import "time"

const (
	// appendGap is the interval at which appends are sent when their number follows the latency. Each costs CPU time
	// on every etcd member and replica, so a shorter one would lower the throughput more than the latency.
	appendGap = 1500 * time.Microsecond
	// maxDepth bounds that number. With it, a write waits an eighth of an append's latency on average.
	maxDepth = 4
	// baseSpan is for how many small appends, at least, a minimum of their latency is remembered.
	baseSpan = 4096
	// smallAppend is the payload up to which an append's latency is that of the network and the disk's sync. A larger
	// one is slow for the CPU time of its bytes, which more appends in flight would not shorten.
	smallAppend = 16 << 10
)

// pacer decides when the next append may start. Without it, as many appends as are allowed would leave together
// with one write each, and the next write would wait as long as with a single append in flight.
type pacer struct {
	fixed    int           // depth; 0: it follows the latency
	smoothed time.Duration // moving average of the latency
	// The minimum latency of the current and of the previous baseSpan small appends; 0: there were none.
	least, leastBefore time.Duration
	count              int // of the current span
}

// observe takes the latency and the payload size of a committed append.
func (p *pacer) observe(latency time.Duration, bytes int) {
	latency = max(latency, 1)
	if p.smoothed == 0 {
		p.smoothed = latency
	}
	p.smoothed += (min(latency, 4*p.smoothed) - p.smoothed) / 8 // one stall must not slow many appends
	if bytes > smallAppend {
		return
	}
	if p.count == baseSpan {
		p.leastBefore, p.least, p.count = p.least, 0, 0
	}
	if p.count++; p.least == 0 || latency < p.least {
		p.least = latency
	}
}

// depth is how many appends may be in flight. It grows with the latency of an idle etcd, and shrinks when appends
// take much longer than that: they are queueing then, and fewer, larger ones are faster.
func (p *pacer) depth() int {
	if p.fixed > 0 || p.least == 0 {
		return max(p.fixed, 1)
	}
	base := p.least
	if p.leastBefore > 0 {
		base = min(base, p.leastBefore)
	}
	most := min(1+base/appendGap, maxDepth)
	return int(max(1, min(most, most*2*base/p.smoothed)))
}

// load is what is in flight and queued.
type load struct {
	appends   int           // in flight
	heavy     bool          // together they exceed one full batch
	sinceLast time.Duration // since the latest of them began
	backlog   bool          // a full batch is queued
}

// turn reports whether an append may start now. If not, it may after wait; 0: after a commit.
func (p *pacer) turn(l load) (send bool, wait time.Duration) {
	depth := p.depth()
	switch {
	case l.appends == 0:
		return true, 0
	case l.appends >= depth || l.heavy:
		return false, 0
	case l.backlog: // waiting would add nothing to the batch
		return true, 0
	}
	wait = p.smoothed/time.Duration(depth) - l.sinceLast
	return wait <= 0, max(wait, 0)
}
