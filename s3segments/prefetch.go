package s3segments

import "golang.org/x/sys/unix"

// Reading small segments is mostly waiting, so many are requested at once. Large ones share the network's
// bandwidth, and too many at once would all time out on a slow link.
const (
	// MaxParallelReads is the most segments that one reader requests at once.
	MaxParallelReads = 256
	// minParallelReads is how many segments of any size are requested at once, if the prefetch limit allows.
	minParallelReads = 8
	// slotBytes is how much of a segment counts as one request.
	slotBytes = 32 << 10
	// connectionBytes is the prefetch limit per request, for the buffers and goroutines of its connection.
	connectionBytes = 256 << 10
)

// WithPrefetch returns the same shard with another bound on the bytes of segments that a Read holds. One segment
// is always held, whatever its size. A lower bound also means fewer requests at once.
func (s *Shard) WithPrefetch(bytes int64) *Shard {
	return &Shard{store: s.store, n: s.n, prefetch: max(bytes, 1)}
}

// weight is what a segment takes of the prefetch budget; the largest takes all.
func (s *Shard) weight(i SegmentInfo) int64 { return min(max(i.Size, 0), s.prefetch) }

// slots is how many small segments a Read requests at once.
func (s *Shard) slots() int64 {
	return min(max(s.prefetch/connectionBytes, minParallelReads), MaxParallelReads)
}

// slotsOf is how many slots the request for a segment takes.
func (s *Shard) slotsOf(i SegmentInfo) int64 {
	return min(max(i.Size/slotBytes, 1), s.slots()/minParallelReads)
}

const (
	// MinConnections is the limit on a Store's connections in a process that may open few files.
	MinConnections = 64
	// manyFiles is the limit on open files from which a Store may have a connection for each parallel read.
	manyFiles = 16384
)

// MaxConnections is the most connections that a Store opens in a process with the given limit on open files.
// Further requests wait for a connection.
func MaxConnections(openFiles uint64) int {
	if openFiles < manyFiles {
		return MinConnections
	}
	return MaxParallelReads
}

// openFileLimit is this process's limit on open files; 0 if it is unknown.
func openFileLimit() uint64 {
	var l unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &l) != nil {
		return 0
	}
	return uint64(l.Cur)
}
