// Package large handles byte strings of up to hundreds of megabytes without holding
// up the rest of the process.
//
// Go cannot interrupt a single copy, checksum or decompression. Whoever stops the world, the
// garbage collector first of all, waits for its end, and so does every other goroutine: also the
// one that renews a primary's lease. Memory that is touched for the first time makes such a
// copy take seconds for a few hundred megabytes. So all of that is done in pieces here.
//
// What need not be copied is shared instead, see Share.
//
// A string of 1 MiB or more is not copied under the engine's lock: the request, the keyspace, the log and
// replies share one buffer, with copy on write.
package large

import (
	"hash/crc32"
	"io"
)

// From is the length in bytes from which on a string is large.
const From = 1 << 20

// piece is how many bytes are handled without a chance to interrupt: a few milliseconds' worth
// even where all of its memory is new.
const piece = 128 << 10

// Copy is the built-in copy, of strings that do not overlap.
func Copy(dst, src []byte) int {
	n := min(len(dst), len(src))
	for at := 0; at < n; at += piece {
		end := min(at+piece, n)
		copyPiece(dst[at:end], src[at:end])
	}
	return n
}

// copyPiece is a call on purpose: the goroutine can be interrupted where one begins.
//
//go:noinline
func copyPiece(dst, src []byte) { copy(dst, src) }

// Make is the built-in make.
func Make(length, room int) []byte {
	if room >= From {
		collectBefore(uint64(room))
	}
	b := make([]byte, length, room)
	if room >= From {
		preferHuge(b)
	}
	return b
}

// Clone returns a copy of b with room for size bytes.
func Clone(b []byte, size int) []byte {
	c := Make(len(b), max(size, len(b)))
	Copy(c, b)
	return c
}

// Grow makes room for n more bytes behind b, which the built-in append then finds. Growing bit by
// bit costs a constant time a byte.
func Grow(b []byte, n int) []byte {
	if n += len(b); n < From || n <= cap(b) {
		return b
	}
	return Clone(b, max(n, cap(b)+cap(b)/4))
}

// Append is the built-in append of src to dst.
func Append(dst, src []byte) []byte {
	n := len(dst) + len(src)
	if n < From {
		return append(dst, src...)
	}
	dst = Grow(dst, len(src))
	Copy(dst[len(dst):n], src)
	return dst[:n]
}

// Checksum is crc32.Checksum.
func Checksum(b []byte, t *crc32.Table) uint32 {
	sum := uint32(0)
	for ; len(b) > piece; b = b[piece:] {
		sum = crc32.Update(sum, t, b[:piece])
	}
	return crc32.Update(sum, t, b)
}

// Write gives b to a hash, whose Write returns no error.
func Write(h io.Writer, b []byte) {
	for ; len(b) > piece; b = b[piece:] {
		h.Write(b[:piece])
	}
	h.Write(b)
}
