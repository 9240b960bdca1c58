// Package clocktest gives tests a wallclock.Clock that they can step, with witnesses that keep the true time.
package clocktest

import (
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

// Clock is safe for concurrent use.
type Clock struct {
	*wallclock.Clock
	wrong atomic.Int64
}

// New returns an unchecked clock that has been ahead from the start, or behind for a negative duration.
func New(by time.Duration) *Clock {
	c, system := new(Clock), wallclock.System()
	c.Set(by)
	c.Clock = wallclock.New(func() (time.Time, time.Duration) {
		wall, monotonic := system()
		return wall.Add(time.Duration(c.wrong.Load())), monotonic
	}, 0)
	return c
}

// Set steps the clock to the true time plus a duration.
func (c *Clock) Set(by time.Duration) *Clock {
	c.wrong.Store(int64(by))
	return c
}

// Ask takes a vote among a number of witnesses, of which the first is the bucket.
func (c *Clock) Ask(witnesses int) *wallclock.Clock {
	c.Check(func() (all []wallclock.Reading) {
		off := -time.Duration(c.wrong.Load())
		for _, name := range []string{wallclock.Bucket, "b", "c"}[:witnesses] {
			all = append(all, wallclock.Reading{Name: name, Offset: wallclock.Offset{Min: off, Max: off}})
		}
		return all
	})
	return c.Clock
}
