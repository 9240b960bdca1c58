package repair

import (
	"context"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/engine"
)

const (
	// The delay before a reload starts at firstDelay with the first recurrence, and quadruples up to longestDelay.
	firstDelay   = time.Minute
	longestDelay = 24 * time.Hour
	// forgetAfter is the time without a difference after which the next one counts as the first. It spans several daily rounds.
	forgetAfter = 7 * 24 * time.Hour
	// lastChoiceFor is how long an unreliable node leaves a vacant shard to the others. That outlasts the time
	// for which they stand back or give each other a head start.
	lastChoiceFor = 3 * time.Second
)

// recurrence counts how often a replica was outvoted. A reload cures a flipped bit, but neither faulty memory nor a bug, and
// each one saves a copy of the data and reads the whole shard.
type recurrence struct {
	times int
	last  time.Time

	reloadAt time.Time // zero unless the node is waiting for it

	yieldedAfter int64 // the epoch after which it last left the shard to others
	yieldUntil   time.Time
}

// count is the number of differences after the first.
func (c *recurrence) count(now time.Time) int {
	if now.Sub(c.last) >= forgetAfter {
		return 0
	}
	return c.times - 1
}

// note counts a difference, and returns the delay before the reload.
func (c *recurrence) note(now time.Time) time.Duration {
	if now.Sub(c.last) >= forgetAfter {
		c.times = 0
	}
	if c.times, c.last = c.times+1, now; c.times == 1 {
		return 0
	}
	return min(firstDelay<<min(2*(c.times-2), 12), longestDelay)
}

// yield returns how much longer the node leaves the shard to others after an epoch. An unreliable primary is better than
// none, so it waits only for a better replica, and only once.
func (c *recurrence) yield(now time.Time, epoch int64, clock etcdfence.NodeClock, peers []etcdfence.NodeInfo) time.Duration {
	own := etcdfence.NodeInfo{Repair: etcdfence.NodeRepair{Recurrences: c.count(now)}, Clock: clock}.Unreliability()
	if !slices.ContainsFunc(peers, func(p etcdfence.NodeInfo) bool {
		return p.Role == engine.Replica.String() && p.Unreliability() < own
	}) {
		return 0
	}
	if c.yieldedAfter != epoch {
		c.yieldedAfter, c.yieldUntil = epoch, now.Add(lastChoiceFor)
	}
	return max(0, c.yieldUntil.Sub(now))
}

// Yield returns how much longer a replica that could campaign after an epoch should not, because of its data or its
// clock. Any goroutine may call it.
func (r *Repairer) Yield(epoch int64, clock etcdfence.NodeClock) time.Duration {
	return locked(r, func() time.Duration { return r.recurrence.yield(time.Now(), epoch, clock, r.env.Peers()) })
}

// mustReload reports whether a delay ends early: no other node has the data, or a repair may have removed the cause.
func (f facts) mustReload() bool {
	return f.record.Generation > f.loaded || !slices.ContainsFunc(f.peers, func(p etcdfence.NodeInfo) bool {
		return p.ID != f.id && p.Role != engine.Loading.String()
	})
}

// backOff delays the reload of an outvoted replica, whose data is saved.
func (r *Repairer) backOff(ctx context.Context) error {
	now := time.Now()
	delay := locked(r, func() time.Duration { return r.recurrence.note(now) })
	if delay == 0 {
		return nil
	}
	r.env.Logger.Error("this node's data differs again after a reload, so the next one is delayed. Test the machine's memory", "delay", delay)
	r.update(func() { r.recurrence.reloadAt = now.Add(delay).UTC() })
	defer r.update(func() { r.recurrence.reloadAt = time.Time{} })
	return r.await(ctx, func() bool { return time.Since(now) >= delay || r.facts().mustReload() })
}
