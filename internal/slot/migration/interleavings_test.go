package migration

import (
	"maps"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

var (
	oneMove = []Request{request("m", 0, 0, 1)}

	failovers = scenario{name: "a failover", shards: 2, requests: oneMove, budget: budget{writes: 1, crashes: 1}}
	timeouts  = scenario{name: "timeouts", shards: 2, requests: oneMove, budget: budget{writes: 2, timeouts: 2}}
)

var scenarios = []scenario{
	failovers,
	timeouts,
	{name: "a failover to an older version", shards: 2, requests: oneMove, budget: budget{crashes: 1}, mixed: true},
	{name: "a failover from an older version", shards: 2, requests: oneMove, budget: budget{crashes: 1}, older: true, mixed: true},
	{name: "a cancellation", shards: 2, requests: oneMove, budget: budget{writes: 1, cancels: 1, timeouts: 1}},
	{name: "a stale coordinator", shards: 2, requests: oneMove, budget: budget{writes: 1, replays: 2}},
	{name: "flushes", shards: 2, requests: oneMove, budget: budget{writes: 1, flushes: 1}},
	{name: "a recovery", shards: 2, requests: oneMove, budget: budget{writes: 1, recoveries: 1}},
	{name: "moves in both directions", shards: 2, owners: [2]int{0, 1}, requests: []Request{request("m", 0, 0, 1), request("n", 1, 1, 0)}, prompt: true, extended: true},
	{name: "one slot to two targets", shards: 3, requests: []Request{request("m", 0, 0, 1), request("n", 0, 0, 2)}, budget: budget{timeouts: 1}},
	{name: "a slot that returns", shards: 2, requests: []Request{request("m", 0, 0, 1), request("n", 0, 1, 0)}, budget: budget{writes: 1}},

	{name: "two failovers", shards: 2, requests: oneMove, budget: budget{writes: 1, crashes: 2}, extended: true},
	{name: "two recoveries", shards: 2, requests: oneMove, budget: budget{recoveries: 2}, prompt: true, extended: true},
	{name: "a recovery and a failover", shards: 2, requests: oneMove, budget: budget{recoveries: 1, crashes: 1}, extended: true},
	{name: "a recovery of a slot that returns", shards: 2, requests: []Request{request("m", 0, 0, 1), request("n", 0, 1, 0)}, budget: budget{recoveries: 1}, extended: true},
	{name: "a recovery of a slot that moves on", shards: 3, requests: []Request{request("m", 0, 0, 1), request("n", 0, 1, 2)}, budget: budget{recoveries: 1}, prompt: true, extended: true},
}

func TestInterleavings(t *testing.T) {
	for _, sc := range scenarios {
		t.Run(sc.name, func(t *testing.T) {
			if sc.extended {
				testenv.Extended(t)
			}
			m := &model{scenario: sc}
			worlds, violation := m.search()
			if violation != "" {
				t.Fatal(violation)
			}
			t.Logf("%d worlds, %d states; owners at the end: %v", worlds, len(m.states), slices.Sorted(maps.Keys(m.outcomes)))
			if !m.phases[Deleted] || !m.phases[Settled] {
				t.Error("no move was completed")
			}
		})
	}
}

func TestNoInterleavingReleasesACopyThatDiffers(t *testing.T) {
	for _, checksum := range []string{"values", "effects"} {
		m := &model{scenario: scenario{shards: 2, requests: oneMove, budget: budget{crashes: 1}, corrupt: checksum}}
		if _, violation := m.search(); violation != "" {
			t.Fatal(violation)
		}
		if m.phases[Released] || m.phases[Fenced] != (checksum == "effects") {
			t.Errorf("with different %s, the shards have reached %v", checksum, m.phases)
		}
	}
}
