package large

import (
	"runtime/debug"
	"runtime/metrics"

	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
)

// Go grants an allocation beyond GOMEMLIMIT at once, and only then starts to collect. A few very large ones in a row,
// as when a buffer grows, can thus exceed the cgroup's limit while most of their predecessors are garbage.

// collectShare is the smallest allocation that waits for a collection, as a divisor of the limit. Smaller ones fit into
// the margin between the two limits.
const collectShare = 64

// collectBefore frees the garbage if n more bytes would exceed Go's memory limit. Other goroutines keep running.
func collectBefore(n uint64) {
	limit := uint64(debug.SetMemoryLimit(-1))
	if n >= limit/collectShare && inUse()+n > limit {
		memlimit.Collect()
	}
}

// inUse is the memory that the runtime can neither reuse nor return without a collection.
func inUse() uint64 {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}, {Name: "/memory/classes/heap/free:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64() - s[1].Value.Uint64() - s[2].Value.Uint64()
}
