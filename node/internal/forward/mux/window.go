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
	// sharedRate is the bytes per second that a stream's window allows while others receive data too, and for
	// sharedFor after that. Whatever is in flight beyond it would only queue up in front of them.
	sharedRate = 256 << 20
	sharedFor  = time.Second
)

// borrowed is the part of windowBudget that is in use.
var borrowed atomic.Int64

// window is the receiver's side of a stream's flow control.
type window struct {
	size     int
	read     int       // bytes for which no credit was returned yet
	credited time.Time // when that was last done
}

// consume notes that the application has read n bytes, and reports whether renew is due.
func (w *window) consume(n int) bool {
	w.read += n
	return w.read >= w.size/2
}

// renew adapts the window's size toward a limit, and returns the credit to send.
func (w *window) renew(limit int) (credit int) {
	now, before := time.Now(), w.size
	if now.Sub(w.credited) < quickRead && w.size <= limit {
		w.resize(min(2*w.size, limit))
	} else {
		w.resize(max(w.size/2, minWindow))
	}
	credit = w.read + w.size - before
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

// windowLimit returns the largest size for a window now, a power of two. l.mu is held.
func (l *Link) windowLimit() int {
	if l.sharing.switched {
		l.sharing.switched, l.sharing.at = false, time.Now()
	}
	if !l.prober.answers || time.Since(l.sharing.at) > sharedFor {
		return maxWindow
	}
	limit := minWindow
	for limit < maxWindow && float64(2*limit) <= sharedRate*l.prober.roundTrip.Seconds() {
		limit *= 2
	}
	return limit
}

// resize does nothing if the budget is too small.
func (w *window) resize(size int) {
	if more := int64(size - w.size); borrowed.Add(more) > windowBudget && more > 0 {
		borrowed.Add(-more)
		return
	}
	w.size = size
}
