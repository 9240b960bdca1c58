package memlimit

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/arena"
)

const (
	paceEvery = 100 * time.Millisecond
	// limitsEvery is how often the cgroups are read, since a container can be resized.
	limitsEvery = 30 * time.Second
	// activeRate is the allocation, in bytes a second, that counts as an activity.
	activeRate = 2 << 20
)

// Activity lets the pacer wake less often in an idle process.
type Activity interface {
	Note()
	Sleep(ctx context.Context, period time.Duration) error
}

// PaceCollector adjusts GOGC to the process's data, its limits and the node's maxmemory until ctx ends, and then
// restores it. It returns at once if the environment sets GOGC. A process should run it at most once at a time.
func PaceCollector(ctx context.Context, maxmemory func() int64, activity Activity) {
	if os.Getenv("GOGC") != "" {
		return
	}
	percent := 100
	defer debug.SetGCPercent(debug.SetGCPercent(percent))
	w, readAt := workload{last: read()}, time.Now()
	available, limitsAt := Available(), readAt
	for activity.Sleep(ctx, paceEvery) == nil {
		w.observe(read(), max(time.Since(readAt), paceEvery))
		if readAt = time.Now(); readAt.Sub(limitsAt) >= limitsEvery {
			available, limitsAt = Available(), readAt
		}
		if w.bytesPerSec > activeRate {
			activity.Note()
		}

		next := w.percent(nodeSize(available, softLimit(), maxmemory()))
		if !worthSetting(percent, next) {
			continue
		}
		if next < percent && w.overruns(next) {
			Collect() // the lower value would start a collection too, but without room
		}
		percent = next
		debug.SetGCPercent(percent)
	}
}

func read() reading {
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/gc/scan/stack:bytes"},
		{Name: "/gc/heap/allocs:bytes"},
		{Name: "/gc/cycles/total:gc-cycles"},
		{Name: "/cpu/classes/gc/total:cpu-seconds"},
		{Name: "/memory/classes/heap/objects:bytes"},
	}
	metrics.Read(s)
	return reading{
		live:       int64(s[0].Value.Uint64() + s[1].Value.Uint64()),
		heap:       int64(s[5].Value.Uint64()),
		arenas:     arena.Mapped(),
		allocated:  int64(s[2].Value.Uint64()),
		cycles:     int64(s[3].Value.Uint64()),
		cpuSeconds: s[4].Value.Float64(),
	}
}
