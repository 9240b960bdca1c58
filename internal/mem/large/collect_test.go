package large

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestGarbageIsFreedBeforeTheLimitIsExceeded(t *testing.T) {
	const size = 64 << 20
	runtime.GC()
	limit := inUse() + size*3/2
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(int64(limit)))
	forced := func() uint32 {
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return stats.NumForcedGC
	}
	before := forced()
	first := Make(0, size)
	if forced() != before {
		t.Error("an allocation within the limit waited for a collection")
	}
	if Make(0, size); forced() == before {
		t.Error("an allocation beyond the limit did not wait for a collection")
	}
	runtime.KeepAlive(first)
}
