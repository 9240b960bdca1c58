//go:build broken

package sim

import (
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/internal/base/broken"
	"github.com/redoubtdb/redoubt/internal/test/faults/workload"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// An aim narrows the rounds to the fault and the workload in which a variant shows, which saves most of the search.
type aim struct {
	step
	workload string
}

var aims = map[broken.Variant]aim{}

func (a aim) narrow(p plan) plan {
	if a.fault != "" {
		p.steps = slices.Repeat([]step{a.step}, len(p.steps))
	}
	if a.workload != "" {
		p.workloads = []string{"ledger", a.workload}
	}
	return p
}

// TestBrokenVariantsAreFound requires that a check sees the damage of each variant. A shard that is merely
// slow to recover does not count.
func TestBrokenVariantsAreFound(t *testing.T) {
	first, rounds := testenv.Seed(t, 1), 4
	for _, v := range broken.All() {
		t.Run(string(v.Variant), func(t *testing.T) {
			defer broken.Use(v.Variant)()
			for seed := first; seed < first+uint64(rounds); seed++ {
				r := simulate(t, aims[v.Variant].narrow(newPlan(seed)))
				if i := slices.IndexFunc(r.violations, func(v workload.Violation) bool { return v.Workload != checkRecovery }); i >= 0 {
					t.Logf("found with seed %d after %d failovers: %.200v", seed, r.failovers, r.violations[i])
					return
				}
				t.Logf("not found with seed %d in %d failovers: %v, %v", seed, r.failovers, r.violations, r.err)
			}
			t.Errorf("not found in %d rounds: %s", rounds, v.What)
		})
	}
}
