// Package bitmap combines, counts and searches the bits of byte strings, with vector instructions where
// the processor has them. Results are the same on every processor.
//
// In a function that takes dst and src, src must not be longer than dst, and its missing bytes count as zero.
// The two must not overlap.
package bitmap

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"
)

var le = binary.LittleEndian

// And clears the bits of dst that are clear in src.
func And(dst, src []byte) {
	clear(dst[len(src):])
	dst, src = combineBlocks(vector.and, dst[:len(src)], src)
	for ; len(dst) >= 8; dst, src = dst[8:], src[8:] {
		le.PutUint64(dst, le.Uint64(dst)&le.Uint64(src))
	}
	for i := range dst {
		dst[i] &= src[i]
	}
}

// Or sets the bits of dst that are set in src.
func Or(dst, src []byte) {
	dst, src = combineBlocks(vector.or, dst[:len(src)], src)
	for ; len(dst) >= 8; dst, src = dst[8:], src[8:] {
		le.PutUint64(dst, le.Uint64(dst)|le.Uint64(src))
	}
	for i := range dst {
		dst[i] |= src[i]
	}
}

// Xor flips the bits of dst that are set in src.
func Xor(dst, src []byte) {
	dst, src = combineBlocks(vector.xor, dst[:len(src)], src)
	for ; len(dst) >= 8; dst, src = dst[8:], src[8:] {
		le.PutUint64(dst, le.Uint64(dst)^le.Uint64(src))
	}
	for i := range dst {
		dst[i] ^= src[i]
	}
}

var ones = bytes.Repeat([]byte{0xff}, 4<<10)

// Not flips every bit of dst.
func Not(dst []byte) {
	for part := range slices.Chunk(dst, len(ones)) {
		Xor(part, ones[:len(part)])
	}
}

// Count returns the number of set bits.
func Count(s []byte) int64 {
	n, s := countBlocks(s)
	for ; len(s) >= 8; s = s[8:] {
		n += int64(bits.OnesCount64(le.Uint64(s)))
	}
	for _, b := range s {
		n += int64(bits.OnesCount8(b))
	}
	return n
}

// Run returns how many bytes at the start of s equal b.
func Run(s []byte, b byte) int {
	const stride = 512
	n := 0
	advance := func(end int) {
		for word := uint64(b) * 0x0101010101010101; n+8 <= end && le.Uint64(s[n:]) == word; {
			n += 8
		}
	}
	// The start of a long run is a pattern for the runtime's vectorized comparison.
	if advance(min(stride, len(s))); n == stride {
		for bytes.HasPrefix(s[n:], s[:stride]) {
			n += stride
		}
		advance(len(s))
	}
	for n < len(s) && s[n] == b {
		n++
	}
	return n
}
