package engine

import (
	"sync/atomic"
	"time"
)

// sessionEnd says whether a session is over, and since when it is dismissed. Both share four bytes, because every idle
// client has them. It is safe for concurrent use.
type sessionEnd struct{ bits atomic.Uint32 }

// The other bits are those of the time of the dismissal in milliseconds, which may wrap around.
const (
	overBit      = 1
	dismissedBit = 2
	timeBits     = ^uint32(overBit | dismissedBit)
)

// setOver ends the conversation with the last reply.
func (e *sessionEnd) setOver()     { e.bits.Or(overBit) }
func (e *sessionEnd) isOver() bool { return e.bits.Load()&overBit != 0 }

// dismiss keeps the time of its first call.
func (e *sessionEnd) dismiss() {
	e.bits.CompareAndSwap(0, uint32(time.Now().UnixMilli())&timeBits|dismissedBit)
}

func (e *sessionEnd) sinceDismissal() (_ time.Duration, dismissed bool) {
	bits := e.bits.Load()
	if bits&dismissedBit == 0 {
		return 0, false
	}
	return time.Duration(uint32(time.Now().UnixMilli())-bits&timeBits) * time.Millisecond, true
}
