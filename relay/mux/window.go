package mux

import (
	"sync/atomic"
	"time"
)

const (
	// minWindow is the credit with which a stream begins, and maxWindow the most that it can have. Both are part of
	// the protocol.
	minWindow = 64 << 10
	maxWindow = 1 << 20
	// windowBudget is how much all windows of a process may have beyond minWindow.
	windowBudget = 64 << 20
	// quickRead is the time within which half of a window must be read for it to double. Otherwise it is halved.
	quickRead = 50 * time.Millisecond
	// sharedDelay is how much of a stream's data may queue up in front of others, as the time that it takes to read. It
	// applies while others receive data too, and for sharedFor after that.
	sharedDelay = 500 * time.Microsecond
	sharedFor   = time.Second
)

// borrowed is the part of windowBudget that is in use.
var borrowed atomic.Int64

// window is the receiver's side of a stream's flow control.
type window struct {
	size     int
	read     int       // bytes for which no credit was returned yet
	credited time.Time // when that was last done

	// The period that ended then. Data comes in bursts, so one period alone does not show its rate.
	lastRead  int
	lastBegan time.Time
}

// consume notes that the application has read n bytes, and reports whether renew is due.
func (w *window) consume(n int) bool {
	w.read += n
	return w.read >= w.size/2
}

// renew adapts the window's size, and returns the credit to send. Unless span is 0, the size approaches what the
// application reads in that time.
func (w *window) renew(span time.Duration) (credit int) {
	now, before := time.Now(), w.size
	size := min(2*w.size, maxWindow)
	if now.Sub(w.credited) >= quickRead {
		size = minWindow
	} else if took := now.Sub(w.lastBegan); span > 0 && took > 0 {
		size = int(min(float64(size), float64(w.lastRead+w.read)*span.Seconds()/took.Seconds()))
	}
	w.resize(max(size, w.size-w.size/2, minWindow)) // credit cannot be taken back
	credit = w.read + w.size - before
	w.lastRead, w.lastBegan = w.read, w.credited
	w.read, w.credited = 0, now
	return credit
}

// sharing records when a link last received data for different streams.
type sharing struct {
	stream   uint32 // of the last data
	switched bool   // since at
	at       time.Time
}

func (s *sharing) note(stream uint32) {
	s.switched, s.stream = s.switched || s.stream != 0 && s.stream != stream, stream
}

// windowSpan returns the argument of renew. Credit returns half a window at a time, so it takes two round trips' worth
// to keep the link busy. l.mu is held.
func (l *Link) windowSpan() time.Duration {
	if l.sharing.switched {
		l.sharing.switched, l.sharing.at = false, time.Now()
	}
	if !l.prober.answers || time.Since(l.sharing.at) > sharedFor {
		return 0
	}
	return 2*l.prober.roundTrip + sharedDelay
}

// resize does nothing if the budget is too small.
func (w *window) resize(size int) {
	if more := int64(size - w.size); borrowed.Add(more) > windowBudget && more > 0 {
		borrowed.Add(-more)
		return
	}
	w.size = size
}
