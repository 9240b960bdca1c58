package memlimit

import (
	"context"
	"math"
	"runtime"
	"runtime/metrics"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/test/bubble"
)

const mib = 1 << 20

func TestHeadroom(t *testing.T) {
	for _, c := range []struct {
		name                          string
		live, arenas, perSecond, size int64 // MiB
		cycle                         time.Duration
		want                          int64
	}{
		{"idle and empty", 3, 0, 0, 16000, time.Millisecond, 8},
		{"idle and large", 3200, 0, 0, 16000, time.Second, 100},
		{"busy and empty", 3, 0, 900, 16000, 3 * time.Millisecond, 24},
		{"small heap beside a large arena", 10, 4000, 900, 16000, 3 * time.Millisecond, 90},
		{"long strings", 1000, 0, 300, 16000, 5 * time.Millisecond, 50},
		{"pointers", 1000, 0, 300, 16000, time.Second, 1000},
		{"pointers and few writes", 1000, 0, 2, 16000, time.Second, 67},
		{"pointers and steady writes", 1000, 0, 10, 16000, time.Second, 100},
		{"pointers and many writes", 1000, 0, 30, 16000, time.Second, 250},
		{"pointers near the limit", 700, 0, 300, 1000, time.Second, 150},
		{"arenas count toward the limit", 300, 400, 300, 1000, time.Second, 150},
		{"beyond the limit", 1600, 0, 300, 1000, time.Second, 200},
	} {
		var w workload
		for i := range int64(60) {
			w.observe(reading{
				live: c.live * mib, arenas: c.arenas * mib,
				allocated: i * c.perSecond * mib, cycles: i / 2, cpuSeconds: float64(i/2) * c.cycle.Seconds(),
			}, time.Second)
		}
		if got := (w.headroom(c.size*mib) + mib/2) / mib; got != c.want {
			t.Errorf("%s: %d MiB, want %d", c.name, got, c.want)
		}
	}
}

func TestNodeSize(t *testing.T) {
	const none = math.MaxInt64
	for _, c := range []struct{ available, goMemLimit, maxmemory, want int64 }{
		{1000, none, 0, 1000},
		{1000, none, 140, 200},
		{150, none, 140, 150},
		{1000, none, math.MaxInt64, 1000},
		{900 * mib, 900 * mib, 140 * mib, 800 * mib},
		{270 * mib, 270 * mib, 140 * mib, 200 * mib},
	} {
		if got := nodeSize(c.available, c.goMemLimit, c.maxmemory); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func runtimeMetric(name string) uint64 {
	s := []metrics.Sample{{Name: name}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

func TestPaceCollector(t *testing.T) {
	data := make([]byte, 140*mib)
	defer runtime.KeepAlive(data)
	runtime.GC()
	before := runtimeMetric("/gc/gogc:percent")
	for _, gogc := range []string{"", "100"} {
		t.Setenv("GOGC", gogc)
		bubble.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var activity cadence.Activity
			activity.Note()
			go PaceCollector(ctx, func() int64 { return 140 * mib }, &activity)
			time.Sleep(paceEvery)
			synctest.Wait()
			if goal := runtimeMetric("/gc/heap/goal:bytes"); gogc == "" && goal > 170*mib {
				t.Errorf("the heap may grow to %d MiB", goal/mib)
			}
			if now := runtimeMetric("/gc/gogc:percent"); gogc != "" && now != before {
				t.Errorf("the operator's GOGC was changed to %d", now)
			}
		})
		if after := runtimeMetric("/gc/gogc:percent"); after != before {
			t.Errorf("GOGC was left at %d", after)
		}
	}
}

// After a burst, the heap has more garbage than an idle node's headroom.
func TestGarbageIsCollectedBeforeTheHeadroomShrinks(t *testing.T) {
	t.Setenv("GOGC", "")
	data := make([]byte, 140*mib)
	defer runtime.KeepAlive(data)
	for garbage, want := range map[int]uint64{0: 0, 40 * mib: 1} {
		runtime.GC()
		runtime.KeepAlive(slices.Grow([]byte(nil), garbage))
		before := runtimeMetric("/gc/cycles/forced:gc-cycles")
		bubble.Test(t, func(t *testing.T) {
			var activity cadence.Activity
			activity.Note()
			go PaceCollector(t.Context(), func() int64 { return 140 * mib }, &activity)
			time.Sleep(paceEvery)
			synctest.Wait()
		})
		if got := runtimeMetric("/gc/cycles/forced:gc-cycles") - before; got != want {
			t.Errorf("with %d MiB of garbage, the pacer has collected %d times", garbage/mib, got)
		}
	}
}
