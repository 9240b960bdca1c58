package scale

import (
	"flag"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var shardsFlag = flag.Int("shards", 30, "the number of shards in TestCostOfAShard")

// settle is long enough for a write to be sealed, and for the nodes to read their folders in etcd once more.
const settle = s3segments.DefaultSegmentAge + 20*time.Second

// costs are those of one shard.
type costs struct {
	idle, busy cost
	heapKiB    float64 // live while idle, including the shard's part of the simulated etcd and S3
}

// run starts a cluster, measures it, and checks that it serves every slot before and after a failover.
// Goroutines and heap are those of the process, so no other test may run in parallel.
func run(t *testing.T, shards int) (result costs) {
	before := liveHeap()
	bubble.Test(t, func(t *testing.T) {
		c := start(t, shards)
		c.writeToEveryShard()
		time.Sleep(warmUp)
		busySeconds := max(10, shards) // one interval at which nodes read the positions of other shards
		result.busy = c.measure(func() {
			for range busySeconds {
				c.writeToEveryShard()
				time.Sleep(time.Second)
			}
		})
		c.checkServing()
		c.must(c.client.Close())

		time.Sleep(settle + time.Duration(busySeconds)*time.Second)
		result.idle = c.measure(func() { time.Sleep(time.Minute) })
		result.heapKiB = (liveHeap() - before) / 1024 / float64(shards)

		c.failOver()
		c.client = c.Client()
		c.writeToEveryShard()
		c.checkServing()
	})
	return result
}

func liveHeap() float64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

func TestCostOfAShardDoesNotGrow(t *testing.T) {
	testenv.Measurement(t)
	const few, many = 3, 10
	const tolerance = 1.25 // for the phases of timers, and for longer names
	a, b := run(t, few), run(t, many)
	checkTraffic(t, "busy", a.busy, b.busy, 2)
	small, large := a.idle, b.idle
	for unit, got := range large {
		if got > small[unit]*tolerance {
			t.Errorf("%s: %.1f with %d shards, but %.1f with %d", unit, small[unit], few, got, many)
		}
	}
	for _, unit := range []string{"renewals/min", "reads/min", "read-B/min", "watches", "S3-requests/min"} {
		if small[unit] == 0 {
			t.Errorf("no %s were counted", unit)
		}
	}
}

func TestCostOfAShard(t *testing.T) {
	testenv.Measurement(t)
	c := run(t, *shardsFlag)
	table := fmt.Sprintf("%-16s %12s %12s\n", "per shard", "idle", "busy")
	for _, unit := range slices.Sorted(maps.Keys(c.idle)) {
		table += fmt.Sprintf("%-16s %12.1f %12.1f\n", unit, c.idle[unit], c.busy[unit])
	}
	t.Logf("%d shards\n%s%-16s %12.0f", *shardsFlag, table, "heap-KiB", c.heapKiB)
	ten := run(t, 10)
	checkTraffic(t, "idle", ten.idle, c.idle, 2)
	checkTraffic(t, "busy", ten.busy, c.busy, 2)
}
