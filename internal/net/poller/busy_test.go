package poller

import (
	"runtime"
	"testing"
	"time"
)

// Only busy loops keep their processors, and they leave at least half of them to other goroutines.
func TestOnlyBusyLoopsKeepProcessors(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, c := range []struct {
		name               string
		processors, events int
		took               time.Duration
		yields             bool
		want               int32
	}{
		{"busy", 2, busyEvents, loadWindow, false, 1},
		{"more processors", 5, busyEvents, loadWindow, false, 2},
		{"one processor", 1, busyEvents, loadWindow, false, 0},
		{"few events", 2, busyEvents - 1, loadWindow, false, 0},
		{"a pause after a burst", 2, busyEvents, 2 * loadWindow, false, 0},
		{"writes", 2, busyEvents, loadWindow, true, 0},
	} {
		runtime.GOMAXPROCS(c.processors)
		l := load{began: time.Now(), events: c.events}
		if c.yields {
			l.yield()
		}
		now := l.began.Add(c.took)
		for range 10 {
			l.keep(now)
		}
		if got := keepers.Swap(0); got != c.want {
			t.Errorf("%s: %d processors are kept, want %d", c.name, got, c.want)
		}
		if l.yield(); l.keep(now) {
			t.Errorf("%s: kept after a yield", c.name)
		}
	}
}
