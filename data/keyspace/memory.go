package keyspace

import "github.com/redoubtdb/redoubt/internal/mem/sizeclass"

// largeObject is where the Go heap stops using size classes and rounds to pages.
const largeObject = sizeclass.Large

// allocSize is the number of bytes an allocation of n bytes without pointers
// really takes.
func allocSize(n int) int { return sizeclass.Plain(n) }

// tracedAllocSize is allocSize for an allocation with pointers.
func tracedAllocSize(n int) int { return sizeclass.Traced(n) }

// account sums the memory of the records that belong to one owner: a database, a
// large hash, or nobody yet.
type account struct {
	mem int64
	cfg *Config
}
