//go:build broken

package sim

import (
	"errors"
	"path"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/test/faults/resumption"
	"github.com/redoubtdb/redoubt/test/faults/workload"
	"github.com/redoubtdb/redoubt/test/testenv"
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
			continue // see the enumeration in region/pairing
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
			wantFound(t, stage(t, scenario))
		})
	}
}

// brokenLaps is long, because a queue with few clients runs empty now and then, which serves even the last in an unfair
// order. Whether a client starves within totalLaps therefore depends on the scheduler.
const brokenLaps = 16 * totalLaps

// Each property of a wait has a variant, which must be found at every gate where it makes a difference.
func TestBrokenWaitsAreFound(t *testing.T) {
	for _, c := range []struct {
		name     string
		variant  broken.Variant
		scenario func(*gateScene) error
		except   []string
	}{
		{"order", broken.UnfairGate, popsInOrder, nil},
		{"direct", broken.AbandonedRuns, abandonDirectly, nil},
		{"forwarded", broken.AbandonedRuns, abandonForwarded, nil},
		// A pop that has not been read has no timeout yet.
		{"timeouts", broken.HeldPopTimesOut, popsOutwaitTimeouts, []string{"requests"}},
	} {
		for _, g := range gates {
			if slices.Contains(c.except, g.name) {
				continue
			}
			t.Run(path.Join(string(c.variant), c.name, g.name), func(t *testing.T) {
				defer broken.Use(c.variant)()
				wantFound(t, stageGate(t, g, c.scenario))
			})
		}
	}

	for _, r := range rushes() {
		if r.name == "stalled commits" || r.name == "log head" {
			continue // the next commit or segment lets the whole queue pass, so no order starves a client
		}
		t.Run(path.Join(string(broken.UnfairGate), "busy", r.name), func(t *testing.T) {
			defer broken.Use(broken.UnfairGate)()
			wantFound(t, r.stage(t, brokenLaps))
		})
	}
}

func wantFound(t *testing.T, damage error) {
	t.Helper()
	if damage == nil {
		t.Fatal("not found by its scenario")
	}
	t.Logf("found: %.200v", damage)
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
