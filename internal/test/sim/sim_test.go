// The handshakes between nodes are much of the CPU time, and a third cheaper without the post-quantum key exchange.
//go:debug tlsmlkem=0

package sim

import (
	"fmt"
	"runtime/debug"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the heap is small and turns over quickly
	m.Run()
}

func simulate(t *testing.T, p plan) (r *result) {
	synctest.Test(t, func(t *testing.T) { r = run(t, p) })
	return r
}

func cpuTime(t *testing.T) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func TestSimulation(t *testing.T) {
	first, rounds, began := testenv.Seed(t, 1), testenv.Rounds(t, 14), cpuTime(t)
	var mu sync.Mutex
	var total result
	t.Cleanup(func() {
		cpu := cpuTime(t) - began
		t.Logf("%d failovers, %d acknowledged writes and %d snapshots in %v of virtual time and %v of CPU time: %.0f failovers per CPU minute",
			total.failovers, total.writes, total.snapshots, total.elapsed.Round(time.Second), cpu.Round(time.Millisecond), float64(total.failovers)/cpu.Minutes())
	})
	for seed := first; seed < first+uint64(rounds); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			r := simulate(t, newPlan(seed))
			if r.failed() {
				t.Errorf("%srepeat: REDOUBT_TEST_SEED=%d REDOUBT_TEST_ROUNDS=1 go test -count=20 -run TestSimulation ./internal/test/sim", r.report(), seed)
			}
			mu.Lock()
			defer mu.Unlock()
			total.failovers += r.failovers
			total.writes += r.writes
			total.snapshots += r.snapshots
			total.elapsed += r.elapsed
		})
	}
}
