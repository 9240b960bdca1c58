package level

import (
	"strings"
	"testing"
	"time"
)

func TestHoldStep(t *testing.T) {
	const next = Automatic + 1
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	waiting := func(due, confirmed time.Duration) Hold {
		return Hold{Pending: next, Due: now.Add(due), Confirmed: now.Add(confirmed)}
	}
	for name, c := range map[string]struct {
		was    Hold
		reads  int
		paired bool
		want   Hold
	}{
		"no upgrade":              {Hold{}, Automatic, false, Hold{}},
		"the last node upgrades":  {Hold{}, next, false, waiting(Delay, 0)},
		"not due":                 {waiting(1, -1), next, false, waiting(1, -1)},
		"confirmation":            {waiting(1, -confirmEvery), next, false, waiting(1, 0)},
		"due":                     {waiting(0, 0), next, false, Hold{Finalized: next}},
		"due with a standby":      {waiting(0, 0), next, true, Hold{Agreed: next}},
		"the other region lags":   {Hold{Agreed: next}, next, true, Hold{Agreed: next}},
		"the pair is dissolved":   {Hold{Agreed: next}, next, false, Hold{Finalized: next}},
		"due during a rollback":   {waiting(0, 0), Automatic, false, Hold{Due: now, Confirmed: now}},
		"an unobserved rollback":  {waiting(0, -longestGap-1), next, false, waiting(Delay, 0)},
		"a postponement stays":    {waiting(2*Delay, -Delay), next, false, waiting(2*Delay, 0)},
		"a second upgrade":        {waiting(0, 0), next + 1, false, Hold{Pending: next + 1, Due: now.Add(Delay), Confirmed: now}},
		"the ceiling never falls": {Hold{Finalized: next}, Automatic, false, Hold{Finalized: next}},
	} {
		if got := c.was.Step(now, c.reads, c.paired); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestHoldCapsTheLevel(t *testing.T) {
	const next = Automatic + 1
	now := time.Now()
	r := NewRecord(now, 0)
	for _, newShard := range []bool{false, true} { // a resharding adds new shards to an old cluster
		if to, held := r.next(now, First, newShard, Hold{}, next); to != Automatic || !strings.Contains(held, "upgrade finalize") {
			t.Errorf("held: level %d, %q", to, held)
		}
		if to, held := r.next(now, First, newShard, Hold{Finalized: next}, next); to != next || held != "" {
			t.Errorf("finalized: level %d, %q", to, held)
		}
	}
}
