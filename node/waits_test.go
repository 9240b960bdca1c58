package node

import (
	"maps"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
)

func TestFormerPrimaryReportsNoWaitsOfWrites(t *testing.T) {
	delays := []flow.Delay{{Budget: flow.ClientMemory, Longest: time.Second}, {Budget: flow.Commits, Longest: time.Minute}}
	for primary, want := range map[bool]map[string]time.Duration{
		true:  {"client_memory": time.Second, "commits": time.Minute},
		false: {"client_memory": time.Second, "commits": 0},
	} {
		if got := longestWaits(delays, primary); !maps.Equal(got, want) {
			t.Errorf("primary %v: got %v, want %v", primary, got, want)
		}
	}
}

func TestEveryBudgetHasAdvice(t *testing.T) {
	for _, d := range engine.New(engine.Config{}).Flow.Delays() {
		if _, known := condition.BudgetOf(string(d.Budget)); !known {
			t.Errorf("health does not know the budget %s", d.Budget)
		}
	}
}

func TestThrottleIsNoLongWait(t *testing.T) {
	if longestThrottle >= condition.LongWait {
		t.Errorf("a write that is throttled for %v raises a warning", longestThrottle)
	}
}
