//go:build broken

package sim

import (
	"errors"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/internal/base/broken"
	"github.com/redoubtdb/redoubt/internal/test/faults/resumption"
	"github.com/redoubtdb/redoubt/internal/test/faults/workload"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// An aim narrows the rounds to the fault and the workload in which a variant shows, which saves most of the search.
type aim struct {
	step
	workload string
}

var aims = map[broken.Variant]aim{
	broken.EarlyReply:       {step{fault: "partition-primary"}, ""},
	broken.DirtyRead:        {step{fault: "partition-primary"}, "register"},
	broken.PlainAppend:      {step{fault: "late-append"}, ""},
	broken.UnorderedAppend:  {step{fault: "lost-requests"}, ""},
	broken.LeaseFromAnswer:  {step{fault: "slow-answers"}, "quiet"},
	broken.LeaseIgnored:     {step{fault: "partition-primary"}, "quiet"},
	broken.LeaseEndTrusted:  {step{fault: "end-lease-early"}, "quiet"},
	broken.OldLogTrusted:    {step{fault: "etcd-restored"}, ""},
	broken.RelativeExpiry:   {step{}, "expiry"},
	broken.SplitTransaction: {step{}, "bank"},
	broken.UnboundedHead:    {step{fault: "s3-outage"}, ""},
	broken.ShortSnapshot:    {step{fault: "crash-all"}, ""},
	broken.KeptDirty:        {step{fault: "partition-primary"}, ""},
	broken.JoinedRequest:    {step{fault: "lost-answers", noise: "slow-replica"}, "fresh"},
	broken.UnloggedReply:    {step{fault: "lost-replies"}, "once"},
}

// Rounds are short, because some checks run only at their end. Most variants are found in the first.
const (
	brokenSteps  = 5
	brokenRounds = 60
)

func (a aim) narrow(p plan) plan {
	p.steps = p.steps[:brokenSteps]
	if a.fault != "" {
		p.steps = slices.Repeat([]step{a.step}, len(p.steps))
	}
	if a.workload != "" {
		p.workloads = []string{"ledger", a.workload}
	}
	return p
}

// TestBrokenVariantsAreFoundByRandomFaults requires that a check of the rounds sees the damage of each variant.
// A shard that is merely slow to recover does not count.
func TestBrokenVariantsAreFoundByRandomFaults(t *testing.T) {
	testenv.Exhaustive(t)
	first := testenv.Seed(t, 1)
	for _, v := range broken.All() {
		if v.Variant.Sharded() {
			continue // these rounds have one shard; see the enumeration in internal/slot/migration
		}
		if v.Regional() {
			continue // see the enumeration in internal/region/pairing
		}
		if v.Variant.Staged() || v.Variant.Scripted() || v.Variant.Enumerated() {
			continue // see TestBrokenVariantsAreFound and TestBrokenResumptionsAreFound
		}
		t.Run(string(v.Variant), func(t *testing.T) {
			defer broken.Use(v.Variant)()
			for seed := first; seed < first+brokenRounds; seed++ {
				r := simulate(t, aims[v.Variant].narrow(newPlan(seed)))
				if i := slices.IndexFunc(r.violations, func(v workload.Violation) bool { return v.Workload != checkRecovery }); i >= 0 {
					t.Logf("found with seed %d after %d failovers: %.200v", seed, r.failovers, r.violations[i])
					return
				}
				t.Logf("not found with seed %d in %d failovers: %v, %v", seed, r.failovers, r.violations, r.err)
			}
			t.Errorf("not found in %d rounds: %s", brokenRounds, v.What)
		})
	}
}

func TestBrokenVariantsAreFound(t *testing.T) {
	for variant, scenario := range scenes {
		t.Run(string(variant), func(t *testing.T) {
			defer broken.Use(variant)()
			err := stage(t, scenario)
			if err == nil {
				t.Fatal("not found by its scenario")
			}
			t.Logf("found: %v", err)
		})
	}
}

func TestBrokenResumptionsAreFound(t *testing.T) {
	for _, v := range broken.All() {
		s, listed := resumeScenarios()[v.Variant]
		if !listed && !v.Variant.Scripted() && !v.Variant.Enumerated() {
			continue
		}
		t.Run(string(v.Variant), func(t *testing.T) {
			defer broken.Use(v.Variant)()
			err := s.run(t)
			if !errors.Is(err, resumption.ErrViolated) {
				t.Fatalf("not found by its scenario (%v): %s", err, v.What)
			}
			t.Logf("found: %v", err)
		})
	}
}
