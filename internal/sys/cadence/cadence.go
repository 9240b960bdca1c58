// Package cadence schedules periodic work so that an idle process rarely wakes.
//
// Waking a Go process takes several context switches, and more CPU time than most periodic checks. So timers here fire
// at multiples of their period, and those with related periods share one wake-up. A wait is never longer than its
// period, but may be much shorter. Use package backoff for a pause that must have its full length.
package cadence

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// origin is the time from which periods are counted.
var origin = time.Unix(0, 0)

// Shift gives the process a random phase on the monotonic clock, so that the processes of an installation do not all
// wake together. Call it before any other function.
func Shift() { origin = time.Now().Add(-rand.N(time.Minute)) }

// Until returns the time to the next multiple of period. It is positive.
func Until(period time.Duration) time.Duration { return period - time.Since(origin).Abs()%period }

// Sleep waits for the next multiple of period. It returns ctx's cause if ctx ends first.
func Sleep(ctx context.Context, period time.Duration) error { return backoff.Sleep(ctx, Until(period)) }

// Ticker is a time.Ticker that fires at multiples of its period.
type Ticker struct {
	C <-chan time.Time

	mu    sync.Mutex
	timer *time.Timer // nil after Stop
}

// NewTicker starts a Ticker, which the caller must stop.
func NewTicker(period time.Duration) *Ticker {
	c := make(chan time.Time, 1)
	t := &Ticker{C: c}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer = time.AfterFunc(Until(period), func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.timer == nil {
			return
		}
		t.timer.Reset(Until(period))
		select {
		case c <- time.Now():
		default:
		}
	})
	return t
}

// Stop ends the ticks. One may remain in C.
func (t *Ticker) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.timer != nil {
		t.timer.Stop()
		t.timer = nil
	}
}
