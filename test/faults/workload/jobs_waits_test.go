package workload

import (
	"strings"
	"testing"
	"time"
)

func TestPopMustNotMissAQueuedJob(t *testing.T) {
	const ms = int64(time.Millisecond)
	during := func(call, answered int64) Result {
		return Result{Outcome: Done, Call: call * ms, Return: answered * ms}
	}
	unanswered := Result{Outcome: Unknown, Return: 1 * ms}

	// The pop that answers nil runs from 100 to 200 ms.
	for name, c := range map[string]struct {
		push, pop Result
		timeout   time.Duration
		left      []string
		wrong     bool
	}{
		"the job is popped later":            {push: during(0, 50), pop: during(210, 220), wrong: true},
		"the job is never popped":            {push: during(0, 50), pop: unanswered, left: []string{"job"}, wrong: true},
		"it is pushed before the timeout":    {push: during(110, 120), pop: during(210, 220), timeout: 50 * time.Millisecond, wrong: true},
		"it is pushed after the timeout":     {push: during(110, 160), pop: during(210, 220), timeout: 50 * time.Millisecond},
		"it is pushed during a plain pop":    {push: during(90, 120), pop: during(210, 220)},
		"its push is unanswered":             {push: unanswered, pop: during(210, 220)},
		"a concurrent pop may have taken it": {push: during(0, 50), pop: during(190, 300)},
		"an unanswered pop has taken it":     {push: during(0, 50), pop: unanswered},
	} {
		h := newWaitHistory()
		h.notePop("queue", "job", 0, c.pop)
		h.notePush("queue", []string{"job"}, c.push)
		h.notePop("queue", "", c.timeout, during(100, 200))
		if err := h.checkEmptyReplies("queue", c.left); (err != nil) != c.wrong {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestWriteMustNotFollowItsClientsDeparture(t *testing.T) {
	for log, want := range map[string]string{
		"ran a,left a,left b":       "",
		"left a,ran b,left b":       "",
		"ran a,left a,left b,ran b": "b",
	} {
		if got := ranAfterLeaving(strings.Split(log, ",")); got != want {
			t.Errorf("%s: got %q, want %q", log, got, want)
		}
	}
}
