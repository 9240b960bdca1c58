package wal

import (
	"context"
	"time"
)

// gather waits a little, while something is queued already, for those who have
// just been answered to write again. Without it, clients that wait for each
// reply fall into two groups that take turns, and every append carries half of
// what it could. It ends when as many have come as were answered, or after half
// an append's latency; nobody waits when nothing is queued.
func (a *Appender) gather(ctx context.Context, p *patience, answered int, latency time.Duration) {
	a.mu.Lock()
	queued, full := a.open.units, len(a.full)
	a.mu.Unlock()
	if d := gatherFor(queued, full, latency); d > 0 && p.waits(latency) {
		p.note(a.waitUnits(ctx, queued+answered, d)-queued, answered)
	}
}

// gatherMax bounds gather's wait where appends are slow.
const gatherMax = time.Millisecond

// gatherFor is how long to wait for those just answered, with so many units in
// the open batch and so many full batches behind them.
func gatherFor(queued, full int, latency time.Duration) time.Duration {
	if queued == 0 || full > 0 {
		return 0
	}
	return min(latency/2, gatherMax)
}

// patience keeps gather from delaying quick appends for clients that do not write again at once: Go's timers
// may be a millisecond late. After a wait in vain it leaves the next ones out, twice as many each time.
type patience struct {
	pause int // how many waits one in vain has cost
	skip  int // how many of those are left
}

// longestPause bounds patience.pause, so that a load that changes is noticed.
const longestPause = 63

// slowAppend is the latency from which a wait pays even if few come.
const slowAppend = 600 * time.Microsecond

// waits tells whether gather is to wait after an append of this latency.
func (p *patience) waits(latency time.Duration) bool {
	if p.skip == 0 || latency >= slowAppend {
		return true
	}
	p.skip--
	return false
}

// note takes how many units came during a wait for so many. It was in vain if a quarter is missing.
func (p *patience) note(came, awaited int) {
	if 4*came > 3*awaited {
		p.pause /= 2
		return
	}
	p.pause = min(2*p.pause+1, longestPause)
	p.skip = p.pause
}

// waitUnits waits until the open batch holds so many units or is full, at most
// for d. It returns how many the batch holds; want, if it was full.
func (a *Appender) waitUnits(ctx context.Context, want int, d time.Duration) (units int) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	for waiting := true; waiting && !a.await(want); {
		select {
		case <-a.wake:
		case <-timer.C:
			waiting = false
		case <-ctx.Done():
			waiting = false
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.wanted = 0
	if len(a.full) > 0 {
		return want
	}
	return a.open.units
}

// await has the goroutine woken for so many units and no fewer, and tells whether they are there. To wake it
// for each would cost more than gathering saves.
func (a *Appender) await(units int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.wanted = units
	return a.gathered()
}

// gathered tells whether the goroutine has no reason to wait for more units. a.mu is held.
func (a *Appender) gathered() bool {
	return (!a.pacing && a.open.units >= a.wanted) || len(a.full) > 0
}
