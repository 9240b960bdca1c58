// The handshakes between nodes are much of the CPU time, and a third cheaper without the post-quantum key exchange.
//go:debug tlsmlkem=0

package sim

import (
	"fmt"
	"runtime/debug"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/faults/resharder"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the heap is small and turns over quickly
	m.Run()
}

func simulate(t *testing.T, p plan) (r *result) {
	bubble.Test(t, func(t *testing.T) { r = run(t, p) })
	return r
}

func cpuTime(t *testing.T) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// forSeeds runs a test with consecutive seeds in parallel, and prints how to repeat one that fails.
func forSeeds(t *testing.T, rounds int, test func(t *testing.T, seed uint64)) {
	name, first := t.Name(), testenv.Seed(t, 1)
	for i := range testenv.Rounds(t, rounds) {
		seed := first + uint64(i)
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			t.Cleanup(func() {
				if t.Failed() {
					t.Logf("repeat: REDOUBT_TEST_SEED=%d REDOUBT_TEST_ROUNDS=1 go test -count=20 -run '^%s$' ./test/sim", seed, name)
				}
			})
			test(t, seed)
		})
	}
}

// simulateRounds runs rounds in parallel, and passes each one without violations to check.
func simulateRounds(t *testing.T, rounds int, newPlan func(seed uint64) plan, check func(*testing.T, *result)) {
	began := cpuTime(t)
	var mu sync.Mutex
	total := result{jobs: resharder.Tally{}}
	t.Cleanup(func() {
		cpu := cpuTime(t) - began
		t.Logf("%d failovers, %d acknowledged writes and %d snapshots in %v of virtual time and %v of CPU time: %.0f failovers per CPU minute",
			total.failovers, total.writes, total.snapshots, total.elapsed.Round(time.Second), cpu.Round(time.Millisecond), float64(total.failovers)/cpu.Minutes())
		if total.moves > 0 {
			t.Logf("%d moves, %d aborted attempts, %d operations checked, jobs: %v", total.moves, total.aborts, total.operations, total.jobs)
		}
	})
	forSeeds(t, rounds, func(t *testing.T, seed uint64) {
		r := simulate(t, newPlan(seed))
		if r.failed() {
			t.Error(r.report())
		} else {
			check(t, r)
		}
		mu.Lock()
		defer mu.Unlock()
		total.failovers += r.failovers
		total.writes += r.writes
		total.snapshots += r.snapshots
		total.elapsed += r.elapsed
		total.moves += r.moves
		total.aborts += r.aborts
		total.operations += r.operations
		for kind, n := range r.jobs {
			total.jobs[kind] += n
		}
	})
}

func TestSimulation(t *testing.T) {
	simulateRounds(t, 14, newPlan, func(*testing.T, *result) {})
}

func TestShardedSimulation(t *testing.T) {
	simulateRounds(t, 1, newShardedPlan, func(t *testing.T, r *result) {
		if r.moves < 8 || r.failovers < 4 || r.writes < 1500 || r.operations < 2000 || len(r.jobs.Missing()) > 0 {
			t.Errorf("too little has happened: %d moves, %d failovers, %d acknowledged writes, %d operations checked, jobs %v",
				r.moves, r.failovers, r.writes, r.operations, r.jobs)
		}
	})
}
