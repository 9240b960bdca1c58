// Package iobuf reuses the buffers of requests and replies, since clearing and collecting a new one costs more than
// filling it.
//
// A client decides how long its buffers are held, and they count toward its limits. So, unlike in package bufpool, a
// capacity exceeds the request by at most a quarter. A buffer is not cleared between uses. The collector frees those
// that stay unused, and those that are never put back.
package iobuf

import (
	"math/bits"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/redoubtdb/redoubt/internal/mem/large"
)

const (
	minSize = 64
	// MaxSize is the largest capacity that is reused.
	MaxSize = 10 << 20
)

// pools hold pointers to first bytes, by class. There are four classes for each power of two.
var pools [4 * 24]sync.Pool

func classOf(n int) (class, size int) {
	last := max(n, minSize) - 1
	shift := bits.Len(uint(last)) - 3
	return 4*shift + last>>shift, (last>>shift + 1) << shift
}

// Size is the capacity of the buffer that Get returns.
func Size(n int) int {
	if n > MaxSize {
		return n
	}
	_, size := classOf(n)
	return size
}

// Get returns an empty buffer with room for n bytes.
func Get(n int) []byte {
	if n > MaxSize {
		return large.Make(0, n)
	}
	class, size := classOf(n)
	if first, ok := pools[class].Get().(*byte); ok {
		if poisoning.Load() {
			reused.Add(int64(size))
		}
		return unsafe.Slice(first, size)[:0]
	}
	return large.Make(0, size)
}

// Put gives up b with all of its capacity, to which nothing may refer any more. It need not come from Get.
func Put(b []byte) {
	class, size := classOf(cap(b))
	if size != cap(b) || size > MaxSize {
		return
	}
	if poisoning.Load() {
		b = b[:size]
		for n := copy(b, "released"); n < size; n *= 2 {
			copy(b[n:], b[:n])
		}
	}
	pools[class].Put(unsafe.SliceData(b))
}

// Append is the built-in append. If b has to move, it is put back.
func Append(b, more []byte) []byte {
	if len(more) <= cap(b)-len(b) {
		return append(b, more...)
	}
	moved := append(append(Get(len(b)+len(more)), b...), more...)
	Put(b)
	return moved
}

var (
	poisoning atomic.Bool
	reused    atomic.Int64
)

// Poison makes Put overwrite each buffer from now on, so that tests notice any use after it.
func Poison() { poisoning.Store(true) }

// Reused is how many bytes Get has taken from the pools since Poison. Tests add it to the runtime's count of
// allocations, which misses a copy from one pooled buffer to the next.
func Reused() int64 { return reused.Load() }
