package workload

import (
	"testing"
	"time"
)

func TestOnlyAStallExcusesAPopThatTimesOut(t *testing.T) {
	const ms = int64(time.Millisecond)
	timedOut := Result{Outcome: Done, Call: 1000 * ms, Return: 1100 * ms}
	served, unanswered := timedOut, timedOut
	served.Value, unanswered.Outcome = "a", Unknown
	did := func(call, answered int64, command string) history {
		return history{op(call*ms, answered*ms, ask(command), answer("1"))}
	}
	for name, c := range map[string]struct {
		before  history
		pop     string
		result  Result
		excused bool
	}{
		"an old push":              {did(500, 501, "LPUSH x a"), "BRPOP x 0.1", timedOut, true},
		"a push with a late reply": {did(500, 999, "LPUSH x a"), "BLMOVE x y RIGHT LEFT 0.1", timedOut, true},
		"a push without a reply":   {history{lost(900*ms, ask("LPUSH x a"))}, "BRPOP x 0.1", timedOut, true},
		"a recent read":            {did(900, 901, "LLEN x"), "BRPOP x 0.1", timedOut, true},
		"a recent push":            {did(700, 701, "LPUSH x a"), "BRPOP x 0.1", timedOut, false},
		"a pop that never blocks":  {nil, "RPOP x", timedOut, false},
		"a pop that is served":     {nil, "BLMOVE x y RIGHT LEFT 0.1", served, false},
		"a pop without a reply":    {nil, "BRPOP x 0.1", unanswered, false},
	} {
		if got := timedOutUnexecuted(c.before, ask(c.pop), c.result); got != c.excused {
			t.Errorf("%s: excused is %v", name, got)
		}
	}
}
