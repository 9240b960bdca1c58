// Package sizeclass tells how many bytes an allocation takes in Go's heap, for memory accounting.
package sizeclass

import "sort"

// Large is the size above which the heap has no size classes and rounds to pages.
const Large = 32 << 10

const (
	heapPage    = 8 << 10
	fineClasses = 1024
)

// Two views of the Go heap's size classes: a direct table for the small sizes that
// every write asks for, and the sorted list above. They are asked from the runtime,
// so that a new Go version cannot make them wrong.
var (
	fineClass   [fineClasses/8 + 1]uint16
	sizeClasses []int
)

func init() {
	for n := 1; n <= Large; {
		c := cap(append([]byte(nil), make([]byte, n)...))
		sizeClasses = append(sizeClasses, c)
		n = c + 1
	}
	for i := range fineClass {
		fineClass[i] = uint16(searchClass(i * 8))
	}
	fineClass[0] = 0
}

func searchClass(n int) int { return sizeClasses[sort.SearchInts(sizeClasses, n)] }

// Plain is the number of bytes that an allocation of n bytes without pointers takes.
func Plain(n int) int {
	switch {
	case n <= fineClasses:
		return int(fineClass[(n+7)>>3])
	case n <= Large:
		return searchClass(n)
	default:
		return (n + heapPage - 1) &^ (heapPage - 1)
	}
}

// Traced is Plain for an allocation with pointers. Unless it is small or very large, it has a header
// that says where they are.
func Traced(n int) int {
	const header, withoutHeader = 8, 512
	if n > withoutHeader && n <= Large-header {
		n += header
	}
	return Plain(n)
}
