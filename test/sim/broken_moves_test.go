//go:build broken

package sim

import (
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/test/faults/resharder"
	"github.com/redoubtdb/redoubt/test/faults/workload"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// moveAims are the steps in which each variant of the migration shows.
var moveAims = map[broken.Variant]step{
	broken.ReleaseUnready:      {fault: "crash-primary", at: resharder.Moment{Phase: migration.CaughtUp, Target: true}},
	broken.ServedAfterFence:    {fault: "planned-failover", at: resharder.Moment{Phase: migration.Released}},
	broken.TargetTimeout:       {fault: "crash-all", at: resharder.Moment{Phase: migration.Fenced}},
	broken.PositionOutsideUnit: {fault: "crash-primary", at: resharder.Moment{Phase: migration.CaughtUp, Target: true}},
}

// TestBrokenMigrationsAreFound is TestBrokenVariantsAreFoundByRandomFaults for the variants that need several shards.
func TestBrokenMigrationsAreFound(t *testing.T) {
	testenv.Exhaustive(t)
	first := testenv.Seed(t, 1)
	for _, v := range broken.All() {
		if !v.Variant.Sharded() {
			continue
		}
		t.Run(string(v.Variant), func(t *testing.T) {
			defer broken.Use(v.Variant)()
			for seed := first; seed < first+brokenRounds; seed++ {
				p := newShardedPlan(seed)
				p.nodes, p.allJobs, p.steps = 2, false, slices.Repeat([]step{moveAims[v.Variant]}, brokenSteps)
				p.workloads = []string{"ledger", "mixed", "queue", "stream"}
				r := simulate(t, p)
				if i := slices.IndexFunc(r.violations, func(v workload.Violation) bool { return v.Workload != checkRecovery }); i >= 0 {
					t.Logf("found with seed %d after %d moves: %.200v", seed, r.moves, r.violations[i])
					return
				}
				t.Logf("not found with seed %d in %d moves: %v, %v", seed, r.moves, r.violations, r.err)
			}
			t.Errorf("not found in %d rounds: %s", brokenRounds, v.What)
		})
	}
}
