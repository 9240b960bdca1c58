package resume

import (
	"bytes"
	"sync"
)

const blockSize = 8 << 10

// blocks are shared, so that a large reply leaves no garbage.
var blocks = sync.Pool{New: func() any { return new([blockSize]byte) }}

// history is the tail of a byte stream that is only compared. Unlike a window, it is not copied as it grows.
type history struct {
	blocks [][]byte // all but the last have blockSize bytes
	dead   int      // bytes at the start of the first that were trimmed
	size   int      // without those
	end    uint64   // the stream's length
}

func (h *history) memory() int {
	if len(h.blocks) == 0 {
		return 0
	}
	return cap(h.blocks[0]) + (len(h.blocks)-1)*blockSize
}

func (h *history) add(b []byte) {
	h.size, h.end = h.size+len(b), h.end+uint64(len(b))
	for len(b) > 0 {
		if n := len(h.blocks); n == 0 {
			h.blocks = [][]byte{nil} // most replies are small
		} else if len(h.blocks[n-1]) == blockSize {
			h.blocks = append(h.blocks, blocks.Get().(*[blockSize]byte)[:0])
		}
		last := &h.blocks[len(h.blocks)-1]
		n := min(len(b), blockSize-len(*last))
		*last, b = append(*last, b[:n]...), b[n:]
	}
}

// has reports whether the history has the stream from an offset on.
func (h *history) has(offset uint64) bool { return offset <= h.end && h.end-offset <= uint64(h.size) }

// equal compares b with the stream at an offset. The history must have all of those bytes.
func (h *history) equal(offset uint64, b []byte) bool {
	for at := h.dead + h.size - int(h.end-offset); len(b) > 0; {
		kept := h.blocks[at/blockSize][at%blockSize:]
		n := min(len(b), len(kept))
		if !bytes.Equal(b[:n], kept[:n]) {
			return false
		}
		at, b = at+n, b[n:]
	}
	return true
}

// trim drops what precedes an offset.
func (h *history) trim(offset uint64) {
	if !h.has(offset) {
		return
	}
	left := int(h.end - offset)
	h.dead, h.size = h.dead+h.size-left, left
	for len(h.blocks) > 0 && h.dead >= len(h.blocks[0]) {
		first := h.blocks[0]
		h.blocks[0], h.blocks, h.dead = nil, h.blocks[1:], h.dead-len(first)
		if cap(first) == blockSize {
			blocks.Put((*[blockSize]byte)(first[:blockSize]))
		}
	}
	if left == 0 {
		h.blocks = nil
	}
}

// skip extends the stream by n bytes, and keeps nothing.
func (h *history) skip(n int) {
	h.trim(h.end)
	h.end += uint64(n)
}
