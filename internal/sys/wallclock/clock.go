package wallclock

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// MinStep is the largest change of the wall clock against the monotonic one that is followed without a vote.
const MinStep = time.Second

// BeforeStep is the name of a witness: the clock's own time before a step, continued by the monotonic clock.
const BeforeStep = "its own time before the step"

// Source reads the wall clock, and a monotonic clock that has any origin.
type Source func() (wall time.Time, monotonic time.Duration)

// System returns the operating system's clocks. A reading costs one call of time.Now.
func System() Source {
	start := time.Now()
	return func() (time.Time, time.Duration) {
		now := time.Now()
		return now, now.Sub(start)
	}
}

// setting is the wall time, in Unix nanoseconds, at the origin of the monotonic clock. Only a step changes it, or
// a suspension of the machine.
type setting time.Duration

func (s setting) near(other setting) bool { return time.Duration(s-other).Abs() <= MinStep }

// Clock is a wall clock that follows a step only after a vote. It has no goroutine: its owner calls Check at intervals,
// and soon whenever the Verdict is Unchecked. It is safe for concurrent use, and only Check locks or allocates.
//
// A nil Clock is the system's clock without witnesses. It supports every method except Check.
type Clock struct {
	source   Source
	patience time.Duration
	last     atomic.Pointer[outcome]

	checking  sync.Mutex
	waiting   bool          // for a witness of a step
	waitUntil time.Duration // by the monotonic clock
}

// outcome is the result of a vote.
type outcome struct {
	verdict  Verdict
	skew     Skew
	checked  setting // which the verdict is about
	believed setting // the last one that was believed, or else the first
}

// New returns a clock that is Unchecked. A nil source means System. A step for which no witness answers is believed
// once Check has tried for as long as patience.
func New(source Source, patience time.Duration) *Clock {
	if source == nil {
		source = System()
	}
	c := &Clock{source: source, patience: patience}
	_, at := c.read()
	c.last.Store(&outcome{verdict: Unchecked, checked: at, believed: at})
	return c
}

func (c *Clock) read() (time.Time, setting) {
	wall, monotonic := c.source()
	return wall, setting(time.Duration(wall.UnixNano()) - monotonic)
}

// Now returns the wall time. After a step that is unchecked or outvoted, time runs on from the old value instead.
// Do not measure durations with the result.
func (c *Clock) Now() time.Time {
	if c == nil {
		return time.Now()
	}
	return c.timeAt(c.last.Load().believed)
}

// Agreed is like Now, but returns the witnesses' time if the last vote went against the clock. The two differ if the
// clock has been wrong from the start, or has drifted.
func (c *Clock) Agreed() time.Time {
	if c != nil {
		if last := c.last.Load(); last.verdict.Outvoted() {
			return c.timeAt(last.checked - setting(last.skew.By))
		}
	}
	return c.Now()
}

func (c *Clock) timeAt(want setting) time.Time {
	wall, at := c.read()
	if at.near(want) {
		return wall
	}
	return wall.Round(0).Add(time.Duration(want - at))
}

// Verdict returns the result of the last vote, or Unchecked from the moment of a step.
func (c *Clock) Verdict() Verdict {
	v, _ := c.Status()
	return v
}

// Status returns the Verdict with its evidence.
func (c *Clock) Status() (Verdict, Skew) {
	if c == nil {
		return NoWitness, Skew{}
	}
	last := c.last.Load()
	if _, at := c.read(); !at.near(last.checked) {
		return Unchecked, Skew{}
	}
	return last.verdict, last.skew
}

// Check takes a vote, and returns the new Status. ask reads the witnesses, relative to the source's wall clock. It must
// not continue readings from before a step by the monotonic clock, which stops while a machine is suspended.
func (c *Clock) Check(ask func() []Reading) (Verdict, Skew) {
	c.checking.Lock()
	defer c.checking.Unlock()
	_, before := c.read()
	others := ask()
	if _, at := c.read(); at.near(before) { // otherwise the readings may be relative to either setting
		last := c.last.Load()
		next := last.next(at, others)
		if !c.waitsForWitness(next.verdict == NoWitness && !at.near(last.believed)) {
			c.last.Store(&next)
		}
	}
	return c.Status()
}

// waitsForWitness keeps one round of lost requests from letting a step through.
func (c *Clock) waitsForWitness(needed bool) bool {
	_, now := c.source()
	if !c.waiting {
		c.waitUntil = now + c.patience
	}
	c.waiting = needed && now < c.waitUntil
	return c.waiting
}

// next decides on the clock's present setting.
func (o outcome) next(at setting, others []Reading) outcome {
	verdict, skew := Vote(others)
	if verdict == Disputed && !at.near(o.believed) {
		// The clock has stepped away from its only witness. This protects a sole server, which has only the bucket.
		old := time.Duration(o.believed - at)
		verdict, skew = Vote(append(slices.Clip(others), Reading{BeforeStep, Offset{old, old}}))
	}
	switch {
	case verdict.Outvoted():
		return outcome{verdict, skew, at, o.believed}
	case verdict != Confirmed && o.verdict.Outvoted() && at.near(o.checked):
		return o // losing its witnesses does not make a wrong clock right
	}
	return outcome{verdict, skew, at, at}
}
