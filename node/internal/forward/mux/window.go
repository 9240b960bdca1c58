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
)

// borrowed is the part of windowBudget that is in use.
var borrowed atomic.Int64

// window is the receiver's side of a stream's flow control.
type window struct {
	size     int
	read     int       // bytes for which no credit was returned yet
	credited time.Time // when that was last done
}

// consume notes that the application has read n bytes, and returns the credit to send.
func (w *window) consume(n int) (credit int) {
	if w.read += n; w.read < w.size/2 {
		return 0
	}
	now, before := time.Now(), w.size
	if now.Sub(w.credited) < quickRead {
		w.resize(min(2*w.size, maxWindow))
	} else {
		w.resize(max(w.size/2, minWindow))
	}
	credit = w.read + w.size - before
	w.read, w.credited = 0, now
	return credit
}

// resize does nothing if the budget is too small.
func (w *window) resize(size int) {
	if more := int64(size - w.size); borrowed.Add(more) > windowBudget && more > 0 {
		borrowed.Add(-more)
		return
	}
	w.size = size
}
