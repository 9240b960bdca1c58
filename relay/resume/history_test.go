package resume

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
)

// Two histories exchange their blocks through the pool.
func TestHistoryMatchesItsStream(t *testing.T) {
	iobuf.Poison()
	source := rand.NewChaCha8([32]byte{})
	rng := rand.New(source)
	var histories [2]history
	var tails [2][]byte
	for step := range 2000 {
		h, tail := &histories[step%2], &tails[step%2]
		n := []int{0, 1, blockSize, rng.IntN(100), rng.IntN(3 * blockSize)}[rng.IntN(5)]
		switch op := rng.IntN(10); {
		case op == 0:
			h.skip(n)
			*tail = nil
		case op < 4:
			*tail = (*tail)[min(n, len(*tail)):]
			h.trim(h.end - uint64(len(*tail)))
		default:
			b := make([]byte, n)
			source.Read(b)
			h.add(b)
			*tail = append(*tail, b...)
		}
		size := len(*tail)
		start := h.end - uint64(size)
		if !h.has(start) || h.has(start-1) || h.has(h.end+1) || !h.equal(start, *tail) || !bytes.Equal(h.from(start), *tail) {
			t.Fatalf("step %d: it does not have exactly the last %d bytes", step, size)
		}
		if m := h.memory(); m < size || m > size+3*blockSize || size == 0 && m > 0 {
			t.Fatalf("step %d: %d bytes take %d", step, size, m)
		}
		if size > 0 {
			from := rng.IntN(size)
			part := bytes.Clone((*tail)[from : from+1+rng.IntN(size-from)])
			same := h.equal(start+uint64(from), part)
			if part[rng.IntN(len(part))]++; !same || h.equal(start+uint64(from), part) {
				t.Fatalf("step %d: a wrong comparison of %d bytes at %d", step, len(part), from)
			}
		}
	}
}

// A relay trims a long pipeline bit by bit, as its commands are confirmed.
func TestTrimmingMovesFewBlocks(t *testing.T) {
	const blocks = 1000
	var h history
	h.add(make([]byte, blocks*blockSize))
	moved := 0
	for i := 1; i < blocks; i++ {
		last := &h.blocks[len(h.blocks)-1]
		h.trim(uint64(i * blockSize))
		if last != &h.blocks[len(h.blocks)-1] {
			moved += len(h.blocks)
		}
	}

	h.trim(h.end)
	if moved > blocks || h.blocks != nil {
		t.Errorf("%d blocks were moved %d times, and a list for %d is left", blocks, moved, cap(h.blocks))
	}
}
