package defrag

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestHeapWaste(t *testing.T) {
	var w heapWaste
	now := time.Now()
	expect := func(what string, r heapReading, data, want int64) {
		t.Helper()
		if now = now.Add(idleAfter); w.observe(r, data, now) != want {
			t.Errorf("%s: got %d, want %d", what, w.observe(r, data, now), want)
		}
	}
	expect("slots that writes will fill", heapReading{vacant: 50, headroom: 60}, 100, 0)
	expect("deleted data", heapReading{headroom: 10}, 10, 80)
	expect("the same after a collection", heapReading{vacant: 90, headroom: 10, cycles: 1}, 10, 80)
	w.passed(90, 0, now)
	expect("after a pass without gain", heapReading{vacant: 90, cycles: 1}, 10, 0)
	expect("pages that were just freed", heapReading{vacant: 20, free: 70, cycles: 1}, 10, 0)
	expect("pages that stay free", heapReading{vacant: 20, free: 70, cycles: 1}, 10, 70)
	expect("new vacant slots", heapReading{vacant: 50, cycles: 1}, 10, 30)
	now = now.Add(retryAfter)
	expect("much later", heapReading{vacant: 50, cycles: 1}, 10, 50)
	expect("new data", heapReading{objects: 105, cycles: 1}, 100, 0)
	expect("data deleted during a collection", heapReading{objects: 105, headroom: 20, cycles: 2}, 10, 70)
	expect("the same after the next one", heapReading{objects: 15, vacant: 90, cycles: 3}, 10, 90)
}

func heapResident() int64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapSys - m.HeapReleased)
}

func TestHeapShrinksAfterDeletions(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(25))
	for _, enabled := range []bool{true, false} {
		debug.FreeOSMemory()
		empty, ks := heapResident(), keyspace.New(keyspace.Config{InlineCollections: true})
		settings := Settings{Enabled: enabled, IgnoreBytes: 4 << 20, ThresholdLower: 5, ThresholdUpper: 20, CycleMin: 1, CycleMax: 25}
		d := New(Env{Lock: new(sync.Mutex), Keyspace: func() *keyspace.Keyspace { return ks }, Frozen: func() bool { return false }, Settings: &settings, Heap: true})
		var collector sync.WaitGroup
		collector.Go(func() { d.RunCollections(t.Context()) })
		t.Cleanup(collector.Wait)

		const fields = 100_000
		h, value := ks.NewHash(), make([]byte, 500)
		for i := range fields {
			h.Set(fmt.Append(nil, i), value)
		}
		ks.DB(0).SetObject([]byte("h"), h)
		d.step()
		for _, i := range rand.New(rand.NewPCG(1, 0)).Perm(fields)[fields/10:] {
			h.Del(fmt.Append(nil, i))
		}
		if !enabled {
			if d.step(); d.Stats().Effort > 0 {
				t.Error("defragmentation runs although it is disabled")
			}
			d.Purge()
		}
		testenv.Eventually(t, testenv.Patience, "the heap shrinks and defragmentation ends", func(ctx context.Context) error {
			d.Work(ctx, time.Second)
			if s, size := d.Stats(), heapResident()-empty; size > 16<<20 || s.Effort > 0 || s.Recovered == 0 {
				return fmt.Errorf("%d bytes for %d of data after %+v", size, ks.MemoryUsed(), s)
			}
			return nil
		})
	}
}
