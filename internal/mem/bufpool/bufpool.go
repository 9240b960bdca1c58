// Package bufpool reuses the short-lived buffers that log entries pass through, so that a write leaves little garbage.
//
// Capacities are powers of two. A buffer is not cleared between uses. The collector frees buffers that stay unused, and
// those that are never put back.
package bufpool

import (
	"math/bits"
	"sync"
	"unsafe"
)

// Buffers of 1<<minShift to 1<<maxShift bytes are reused.
const (
	minShift = 9
	maxShift = 22
)

// pools hold pointers to first bytes, by shift. A slice would have to be allocated to fit into an interface.
var pools [maxShift + 1]sync.Pool

func shiftFor(n int) int { return bits.Len(uint(max(n, 1<<minShift) - 1)) }

// Get returns an empty buffer with room for n bytes.
func Get(n int) []byte {
	shift := shiftFor(n)
	if shift > maxShift {
		return make([]byte, 0, n)
	}
	if first, ok := pools[shift].Get().(*byte); ok {
		return unsafe.Slice(first, 1<<shift)[:0]
	}
	return make([]byte, 0, 1<<shift)
}

// Put gives up b, to which nothing may refer any more. It need not come from Get.
func Put(b []byte) {
	if shift := shiftFor(cap(b)); shift <= maxShift && cap(b) == 1<<shift {
		pools[shift].Put(unsafe.SliceData(b))
	}
}

// Grow returns b's bytes with room for n more. If they have to move, b is put back.
func Grow(b []byte, n int) []byte {
	if n <= cap(b)-len(b) {
		return b
	}
	return move(b, n)
}

func move(b []byte, n int) []byte {
	moved := append(Get(max(len(b)+n, 2*len(b))), b...)
	Put(b)
	return moved
}
