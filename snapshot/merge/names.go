package merge

import (
	"math/bits"

	"github.com/zeebo/xxh3"
)

const goldenRatio = 0x9e3779b97f4a7c15

// hashOf hashes a key's name. A collision costs time or memory, and never changes the result.
func hashOf(name []byte) uint64 { return xxh3.Hash(name) }

// scale maps a hash to [0, n) by its high bits.
func scale(hash uint64, n int) int {
	i, _ := bits.Mul64(hash, uint64(n))
	return int(i)
}

// nameFilter is a Bloom filter of hashes: it has those that were added, and may have others.
type nameFilter struct {
	size  int // in bytes
	words []uint64
}

func filterBits(hash uint64) uint64 { return 1<<(hash&63) | 1<<(hash>>6&63) | 1<<(hash>>12&63) }

func (f *nameFilter) add(hash uint64) {
	if f.words == nil {
		f.words = make([]uint64, f.size/8+1)
	}
	f.words[scale(hash, len(f.words))] |= filterBits(hash)
}

func (f *nameFilter) has(hash uint64) bool {
	return f.words != nil && filterBits(hash)&^f.words[scale(hash, len(f.words))] == 0
}
