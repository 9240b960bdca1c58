package memlimit

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/arena"
)

const (
	paceEvery = 100 * time.Millisecond
	// limitsEvery is how often the cgroups are read, since a container can be resized.
	limitsEvery = 30 * time.Second
)

// PaceCollector adjusts GOGC to the process's data, its limits and the node's maxmemory until ctx ends, and then
// restores it. It returns at once if the environment sets GOGC. A process should run it at most once at a time.
func PaceCollector(ctx context.Context, maxmemory func() int64) {
	if os.Getenv("GOGC") != "" {
		return
	}
	percent := 100
	defer debug.SetGCPercent(debug.SetGCPercent(percent))
	pace, limits := time.NewTicker(paceEvery), time.NewTicker(limitsEvery)
	defer pace.Stop()
	defer limits.Stop()
	w, readAt, available := workload{last: read()}, time.Now(), Available()
	for {
		select {
		case <-ctx.Done():
			return
		case <-limits.C:
			available = Available()
		case <-pace.C:
			w.observe(read(), max(time.Since(readAt), paceEvery))
			readAt = time.Now()
			if next := w.percent(nodeSize(available, softLimit(), maxmemory())); worthSetting(percent, next) {
				percent = next
				debug.SetGCPercent(percent)
			}
		}
	}
}

func read() reading {
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/gc/scan/stack:bytes"},
		{Name: "/gc/heap/allocs:bytes"},
		{Name: "/gc/cycles/total:gc-cycles"},
		{Name: "/cpu/classes/gc/total:cpu-seconds"},
	}
	metrics.Read(s)
	return reading{
		live:       int64(s[0].Value.Uint64() + s[1].Value.Uint64()),
		arenas:     arena.Mapped(),
		allocated:  int64(s[2].Value.Uint64()),
		cycles:     int64(s[3].Value.Uint64()),
		cpuSeconds: s[4].Value.Float64(),
	}
}
