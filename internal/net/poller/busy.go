package poller

import (
	"runtime"
	"sync/atomic"
	"time"
)

// A blocking system call makes Go's runtime take the goroutine's processor (P) away, wake a thread to look for other
// work, and check again every 20 µs. For a loop that sleeps only for microseconds, that is a tenth of its CPU time.
// So a busy loop keeps its processor while it sleeps, as if it were computing. The runtime can still preempt it,
// because its signal interrupts the system call.

const (
	// A loop is busy if it had busyEvents per loadWindow in the last window, and has not yielded since that began.
	loadWindow = 50 * time.Millisecond
	busyEvents = 25
	// keepMillis bounds a sleep that keeps the processor. A timeout before the kernel's next tick would
	// reprogram the hardware timer for each sleep.
	keepMillis = 10
)

// keepers counts the loops of the process that are sleeping with their processors.
var keepers atomic.Int32

// load decides whether a loop is busy.
type load struct {
	began   time.Time // of the current window
	events  int
	yielded bool
	limit   int32 // of keepers: half of the processors if the loop is busy, otherwise 0
}

// yield notes that the loop's clients wait for other goroutines, which need the processor.
func (l *load) yield() { l.yielded, l.limit = true, 0 }

// keep reports whether a sleep may keep the processor. If so, the caller decrements keepers after it.
func (l *load) keep(now time.Time) bool {
	if took := now.Sub(l.began); took >= loadWindow {
		busy := !l.yielded && time.Duration(l.events)*(loadWindow/busyEvents) >= took
		if *l = (load{began: now}); busy {
			l.limit = int32(runtime.GOMAXPROCS(0) / 2)
		}
	}
	if l.limit == 0 {
		return false
	}
	if keepers.Add(1) > l.limit {
		keepers.Add(-1)
		return false
	}
	return true
}

// sleep waits for events or an interrupt, and returns the number of events.
func (p *Poller) sleep() (int, error) {
	if p.load.keep(time.Now()) {
		n, err := p.events.poll(keepMillis)
		if keepers.Add(-1); n > 0 || err != nil {
			return n, err
		}
	}
	return p.events.wait()
}
