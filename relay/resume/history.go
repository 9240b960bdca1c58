package resume

import (
	"bytes"
	"slices"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
)

const (
	blockSize = 8 << 10
	// idleBlocks is the longest list of blocks that an empty history keeps.
	idleBlocks = 16
)

// history is the tail of a byte stream. Its blocks are pooled, so it leaves no garbage, and is not copied as it grows.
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
	return cap(h.blocks[len(h.blocks)-1]) + (len(h.blocks)-1)*blockSize
}

func (h *history) add(b []byte) {
	h.size, h.end = h.size+len(b), h.end+uint64(len(b))
	for len(b) > 0 {
		if n := len(h.blocks); n == 0 || len(h.blocks[n-1]) == blockSize {
			h.blocks = append(h.blocks, nil)
		}
		last := &h.blocks[len(h.blocks)-1]
		n := min(len(b), blockSize-len(*last))
		*last, b = iobuf.Append(*last, b[:n]), b[n:]
	}
}

// has reports whether the history has the stream from an offset on.
func (h *history) has(offset uint64) bool { return offset <= h.end && h.end-offset <= uint64(h.size) }

// from returns a copy of the stream from an offset on, which the history must have.
func (h *history) from(offset uint64) []byte {
	return slices.Concat(h.blocks...)[h.dead+h.size-int(h.end-offset):]
}

// byteAt returns one of the bytes that the history has, counted from the first.
func (h *history) byteAt(i int) byte { return h.blocks[(h.dead+i)/blockSize][(h.dead+i)%blockSize] }

// parts yields the bytes that the history has.
func (h *history) parts(yield func([]byte) bool) {
	for i, b := range h.blocks {
		if i == 0 {
			b = b[h.dead:]
		}
		if !yield(b) {
			return
		}
	}
}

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
	n := 0
	for ; n < len(h.blocks) && h.dead >= len(h.blocks[n]); n++ {
		h.dead -= len(h.blocks[n])
		iobuf.Put(h.blocks[n])
	}
	if len(h.blocks)-n > idleBlocks { // moving a long list for each confirmation would take quadratic time
		clear(h.blocks[:n])
		h.blocks = h.blocks[n:]
	} else {
		h.blocks = slices.Delete(h.blocks, 0, n)
	}
	if left == 0 && cap(h.blocks) > idleBlocks {
		h.blocks = nil
	}
}

// skip extends the stream by n bytes, and keeps nothing.
func (h *history) skip(n int) {
	h.trim(h.end)
	h.end += uint64(n)
}
