//go:build !purego

package rdb

import (
	"encoding/binary"

	"golang.org/x/sys/cpu"
)

const (
	foldBlock = 64
	// foldStep bounds the bytes of one call into assembly, which cannot be preempted.
	foldStep = 256 << 10
)

// foldFactors move the two halves of 16 bytes one block ahead. A product of reflected operands has one more factor x.
var foldFactors = [2]uint64{powerOfX(8*foldBlock + 64 - 1), powerOfX(8*foldBlock - 1)}

// powerOfX is x^n modulo the polynomial, reflected.
func powerOfX(n int) uint64 {
	v := uint64(1) << 63
	for range n {
		v = v>>1 ^ (v&1)*jonesReflected
	}
	return v
}

// updateCRC is tableCRC, after carry-less multiplication has reduced long input to one block with the same remainder.
func updateCRC(crc uint64, p []byte) uint64 {
	for cpu.X86.HasPCLMULQDQ && len(p) >= 2*foldBlock {
		n, block := min(len(p)&^(foldBlock-1), foldStep), [foldBlock]byte(p)
		binary.LittleEndian.PutUint64(block[:], crc^binary.LittleEndian.Uint64(p))
		fold(&block, p[foldBlock:n], &foldFactors)
		crc, p = tableCRC(0, block[:]), p[n:]
	}
	return tableCRC(crc, p)
}

// fold appends p, which is one or more whole blocks, to block and reduces the result to one block again.
//
//go:noescape
func fold(block *[foldBlock]byte, p []byte, factors *[2]uint64)
