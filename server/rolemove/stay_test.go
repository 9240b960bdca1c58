package rolemove

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
)

func TestExplainStay(t *testing.T) {
	const filtered = "++++ -+++ -+++"
	arrived := func(minutes ...time.Duration) func(*ShardFacts) {
		return func(s *ShardFacts) {
			for _, m := range minutes {
				s.Reports[0].Attempts = append(s.Reports[0].Attempts, Attempt{Move: Move{s.Shard.Primary(), "b", "a"}, Age: m * time.Minute})
			}
		}
	}
	for _, c := range []struct {
		trial    string
		change   func(*ShardFacts)
		why      string
		failover bool
	}{
		{filtered, arrived(), "", false},
		{"++++ ++++ ++++", arrived(1), "", false},
		{filtered, arrived(1), "to this machine only recently (the next move is possible within 9 min)", true},
		{filtered, arrived(20, 45), "twice in the last hour (the next move is possible within 15 min)", true},
		{filtered, arrived(1, 58), "within 9 min", true},
		{"---+ ---+ ---+", arrived(1), "better connection", false},
		{filtered, func(s *ShardFacts) { s.Reports[1].MovesOff = true }, "are off", true},
		{filtered, func(s *ShardFacts) { s.Held = true }, "in progress", false},
		{filtered, func(s *ShardFacts) { s.Tail++ }, "caught up", false},
		{filtered, func(s *ShardFacts) { s.Primary.Repair.Disputed = true }, "awaits a repair", false},
		{filtered, func(s *ShardFacts) { s.Primary.Clock.Skew = -time.Hour }, "behind", false},
	} {
		s := shardWith(c.trial)
		c.change(&s)
		if got := ExplainStay(s); !strings.Contains(got.Why, c.why) || (got.Why == "") != (c.why == "") || strings.Contains(got.Advice, health.FailoverAdvice) != c.failover {
			t.Errorf("%s: got %+v, want %q", c.trial, got, c.why)
		}
	}
}
