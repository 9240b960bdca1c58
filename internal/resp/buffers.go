package resp

import (
	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// pooledAbove is the length beyond which replies are in a pooled buffer. A Writer's owner keeps shorter buffers itself.
const pooledAbove = 256 << 10

// framing is enough for the header and the line end of a bulk string, and for a few headers after it.
const framing = 32

// reserve moves long replies to a larger buffer if a string of n bytes does not fit: a pooled one, if there is a pool of that size.
func (w *Writer) reserve(n int) {
	need := len(w.B) + n + framing
	if need <= cap(w.B) || need <= pooledAbove {
		return
	}
	if !w.Later || need > iobuf.MaxSize {
		w.B = large.Grow(w.B, n+framing) // unlike append, it minds the memory limit
		return
	}
	old := w.B
	w.B = large.Append(iobuf.Get(max(need, min(len(old)+len(old)/4, iobuf.MaxSize))), old)
	if w.outgrown == nil && cap(old) <= 2*pooledAbove {
		w.outgrown = old[:0]
	} else {
		iobuf.Put(old)
	}
}

// Detach hands B over to the caller. The Writer continues with the shorter buffer that it had before, if any.
func (w *Writer) Detach() (b []byte) {
	b, w.B, w.outgrown = w.B, w.outgrown, nil
	return b
}
