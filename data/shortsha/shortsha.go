// Package shortsha computes the SHA-256 of many messages that each fit one block.
//
// The digest of a keyspace hashes every field and member by itself. For so short a message
// crypto/sha256 takes as long to copy and pad as to hash, and each round waits for the one before.
// Here messages are padded where they lie, and processors with x86's SHA extensions hash two at a time.
// All others use crypto/sha256, which the tests compare with.
//
// With those extensions it halves the CPU time of a digest of small hashes: see BenchmarkDigestSmallHashes
// in data/keyspace.
package shortsha

import (
	"crypto/sha256"
	"encoding/binary"
)

// Longest is how many bytes a message may have: a block less the marker and the length that pad it.
const Longest = sha256.BlockSize - 1 - 8

// room is how many messages a Batch takes. It is even.
const room = 16

type block = [sha256.BlockSize]byte

// Batch gathers messages. The zero Batch is empty.
type Batch struct {
	blocks [room]block
	sums   [room][sha256.Size]byte
	n      int
}

// Full reports whether Sums must be called before the next Add.
func (b *Batch) Full() bool { return b.n == room }

// Add returns the memory of one more message, of [Longest] bytes at most, for the caller to fill.
func (b *Batch) Add(size int) []byte {
	p := &b.blocks[b.n]
	b.n++
	*p = block{}
	p[:Longest+1][size] = 0x80
	binary.BigEndian.PutUint64(p[Longest+1:], uint64(8*size))
	return p[:size:size]
}

// Sums empties the batch and returns the sums of its messages, which hold until the next call.
func (b *Batch) Sums() [][sha256.Size]byte {
	if !b.inPairs() {
		b.oneByOne()
	}
	sums := b.sums[:b.n]
	b.n = 0
	return sums
}

func (b *Batch) oneByOne() {
	for i := range b.n {
		p := &b.blocks[i]
		b.sums[i] = sha256.Sum256(p[:binary.BigEndian.Uint64(p[Longest+1:])/8])
	}
}
