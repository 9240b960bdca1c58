package verifier

import (
	"math/bits"
	"sync/atomic"
)

// EntrySizes remembers where a node's log has large entries, because a rebuild from storage needs memory for them. The zero
// value has none. It is safe for concurrent use.
type EntrySizes struct {
	// by the binary length of the size
	classes [bits.UintSize]struct{ seq, size atomic.Uint64 }
}

// leastNoted is the size below which an entry fits the buffers of a rebuild.
const leastNoted = 1 << 20

// Note records an entry at or before seq. One goroutine at a time may call it.
func (s *EntrySizes) Note(seq uint64, size int) {
	if size >= leastNoted {
		c := &s.classes[bits.Len(uint(size))]
		c.size.Store(max(c.size.Load(), uint64(size)))
		c.seq.Store(seq)
	}
}

// LargestAfter is at least the size of the largest entry after seq, and less than twice that. It is 0 if none is large.
func (s *EntrySizes) LargestAfter(seq uint64) (size int64) {
	for i := range s.classes {
		if c := &s.classes[i]; c.seq.Load() > seq {
			size = int64(c.size.Load())
		}
	}
	return size
}
