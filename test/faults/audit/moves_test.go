package audit

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

func slots(first, last int) slot.Set { return slot.SetOf(slot.Range{First: first, Last: last}) }

func wantFinding(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestStepsOfMoves(t *testing.T) {
	for _, tt := range []struct {
		phases  string
		failure migration.Failure // of the last phase
		want    string
	}{
		{phases: "caught-up fenced ready released acquired settled deleting"},
		{phases: "caught-up fenced ready aborted", failure: migration.Failure{Reason: "a failover", Retry: true}},
		{phases: "aborted", failure: migration.Failure{Reason: cancelled}},
		{phases: "caught-up fenced released", want: "has not logged ready"},
		{phases: "caught-up fenced ready acquired", want: "has not logged released"},
		{phases: "caught-up fenced ready released acquired deleting", want: "has not logged settled"},
		{phases: "aborted", failure: migration.Failure{Reason: "the copy differs"}, want: "the copy differs"},
	} {
		log, phases := moveLog{}, strings.Fields(tt.phases)
		for i, p := range phases {
			m := migration.Move{ID: "m", Phase: migration.Phase(p)}
			if i == len(phases)-1 {
				m.Failure = tt.failure
			}
			log[moveStep{id: m.ID, phase: m.Phase}] = m
		}
		wantFinding(t, log.check(log), tt.want)
	}
}

func TestHoldingsOfShards(t *testing.T) {
	rest := slots(100, slot.Count-1)
	for want, second := range map[string]holding{
		"":                         {owned: rest, stored: slots(100, 101)},
		"own slots 99":             {owned: slots(99, slot.Count-1)},
		"no shard owns slots 100":  {owned: slots(101, slot.Count-1)},
		"has keys in slots 99":     {owned: rest, stored: slots(99, 100)},
		"still has records of 1 m": {owned: rest, moves: 1},
	} {
		wantFinding(t, checkHoldings(map[int]holding{0: {owned: slots(0, 99)}, 1: second, 2: {}}), want)
	}
}

func TestSameSlots(t *testing.T) {
	reply := []any{[]any{0, 9, []any{"127.0.0.1", 1, "id"}}, []any{10, 19, []any{"127.0.0.1", 2, "id"}, []any{"127.0.0.1", 3, "id"}}}
	wantFinding(t, SameSlots(reply, map[string]slot.Set{"127.0.0.1:1": slots(0, 9), "127.0.0.1:2": slots(10, 19)}), "")
	wantFinding(t, SameSlots(reply, map[string]slot.Set{"127.0.0.1:1": slots(0, 9), "127.0.0.1:3": slots(10, 19)}), "the logs have")
}
