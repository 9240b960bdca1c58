// Package timekeeper keeps the time by which a node sets and checks expiries.
//
// That time is the wall clock, as long as the wall clock keeps pace with the monotonic one. From the moment of a step,
// time runs on from the old value, until a vote (package wallclock) has confirmed the new one. The lease does not use it.
//
// A vote is taken after the first load, after a step, when another node's registration shows a different time, and at
// growing intervals while the clock is not confirmed. The bucket is asked first, and the shard's other nodes only if it
// does not agree. They are asked and answer in their registrations. So correct clocks cost one request per start.
package timekeeper

import (
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

// Clock is the node's time. It is safe for concurrent use, and never locks.
type Clock struct {
	start time.Time            // the origin of the monotonic clock
	shift func() time.Duration // see NewClock
	used  atomic.Int64         // the setting that is in use
}

// NewClock returns a clock that shows the wall time. Tests simulate a wrong wall clock with shift, which may be nil.
func NewClock(shift func() time.Duration) *Clock {
	c := &Clock{start: time.Now(), shift: shift}
	c.used.Store(int64(c.setting(c.start)))
	return c
}

// At converts a result of time.Now to the node's time. It reads no clock. Do not measure durations with the result.
func (c *Clock) At(now time.Time) time.Time {
	wall := c.Wall(now)
	if by := c.correction(c.settingOf(wall, now)); by != 0 {
		return wall.Round(0).Add(by)
	}
	return wall
}

// Now returns the node's time.
func (c *Clock) Now() time.Time { return c.At(time.Now()) }

// Wall returns the uncorrected wall time for a result of time.Now.
func (c *Clock) Wall(now time.Time) time.Time {
	if c.shift == nil {
		return now
	}
	return now.Round(0).Add(c.shift())
}

// setting is the wall time at the origin of the monotonic clock, since 1970. Only a step or a suspension changes it.
func (c *Clock) setting(now time.Time) time.Duration { return c.settingOf(c.Wall(now), now) }

func (c *Clock) settingOf(wall, now time.Time) time.Duration {
	return time.Duration(wall.UnixNano()) - now.Sub(c.start)
}

// correction is what the node adds to a wall clock with a setting.
func (c *Clock) correction(setting time.Duration) time.Duration {
	if by := time.Duration(c.used.Load()) - setting; by.Abs() > wallclock.MinStep {
		return by
	}
	return 0
}

// corrected reports whether the node's time differs from the wall clock.
func (c *Clock) corrected(now time.Time) bool { return c.correction(c.setting(now)) != 0 }

// read is a wallclock.Source.
func (c *Clock) read() (time.Time, time.Duration) {
	now := time.Now()
	return c.Wall(now), now.Sub(c.start)
}

// offsetOf compares the wall clock with one that has shown said, truncated to step, between asked and now.
func (c *Clock) offsetOf(said time.Time, step time.Duration, asked time.Time) wallclock.Offset {
	now := time.Now()
	return wallclock.OffsetOf(said.Add(now.Sub(c.Wall(now))), step, asked, now, now)
}
