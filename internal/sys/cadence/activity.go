package cadence

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// IdlePeriod is the longest wait of Activity.Sleep.
	IdlePeriod = time.Second
	// idleAfter is how long an activity counts.
	idleAfter = 2 * time.Second
)

// Activity slows frequent timers down while nothing happens. The zero value is idle, and safe for concurrent use.
type Activity struct {
	noted atomic.Bool // since the last Sleep began

	mu      sync.Mutex
	last    time.Time
	resumed chan struct{} // closed by the next Note; nil unless idle
}

// Note records an activity. Between two calls of Sleep, only the first takes more than an atomic load.
func (a *Activity) Note() {
	if !a.noted.Load() {
		a.resume()
	}
}

func (a *Activity) resume() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.noted.Store(true)
	if a.resumed != nil {
		close(a.resumed)
		a.resumed = nil
	}
}

// Sleep is the package's Sleep, but takes IdlePeriod while there is no activity. It returns within period of a Note.
func (a *Activity) Sleep(ctx context.Context, period time.Duration) error {
	if resumed := a.idle(); resumed != nil {
		select {
		case <-resumed:
		case <-time.After(Until(IdlePeriod)):
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return Sleep(ctx, period)
}

// idle returns nil after a recent activity, and otherwise a channel that the next one closes.
func (a *Activity) idle() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.noted.Swap(false) {
		a.last = time.Now()
	}
	if a.resumed == nil && time.Since(a.last) >= idleAfter {
		a.resumed = make(chan struct{})
	}
	return a.resumed
}
