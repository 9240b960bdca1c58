// Package argv copies and measures the arguments of a request that outlives its read buffer.
package argv

import "github.com/redoubtdb/redoubt/internal/mem/large"

// Overhead is the memory that an argument takes in addition to its bytes.
const Overhead = 24

// Copy returns arguments that alias a client's buffer as a copy of one
// allocation, but for large ones that may be kept (package large).
func Copy(args [][]byte) [][]byte {
	total := 0
	for _, a := range args {
		if !large.Shared(a) {
			total += len(a)
		}
	}
	block := make([]byte, 0, total)
	kept := make([][]byte, len(args))
	for i, a := range args {
		if large.Shared(a) {
			kept[i] = a
			continue
		}
		block = append(block, a...)
		kept[i] = block[len(block)-len(a) : len(block) : len(block)]
	}
	return kept
}

// Memory returns the bytes that copied arguments take.
func Memory(args [][]byte) int64 {
	memory := Overhead * int64(len(args))
	for _, a := range args {
		memory += int64(len(a))
	}
	return memory
}
