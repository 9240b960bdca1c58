package notify

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/server/webhook"
)

// attempt runs one round of deliveries, and returns the IDs that were sent. A message that reports dropped ones has
// their number after a plus. verdicts says which fail, and "*" stands for all.
func attempt(q *queue, now time.Time, verdicts map[string]webhook.Verdict) string {
	var sent []string
	q.deliver(now, func(m webhook.Message) *webhook.Failure {
		sent = append(sent, strings.TrimSuffix(fmt.Sprint(m.ID, "+", m.Dropped), "+0"))
		for _, id := range []string{m.ID, "*"} {
			if verdict, fails := verdicts[id]; fails {
				return &webhook.Failure{Verdict: verdict, Reason: "it fails"}
			}
		}
		return nil
	})
	return strings.Join(sent, " ")
}

func TestQueue(t *testing.T) {
	type verdicts = map[string]webhook.Verdict
	type round struct {
		after    time.Duration
		push     string // IDs; those of heartbeats begin with h
		verdicts verdicts
		want     string
		problem  bool
	}
	down, hangs := verdicts{"*": webhook.Unavailable}, verdicts{"1": webhook.Unavailable}
	for name, rounds := range map[string][]round{
		"a refusal is final, and counted": {
			{0, "1", verdicts{"1": webhook.Refused}, "1", true}, {time.Hour, "", nil, "", true}, {0, "2", nil, "2+1", false}, {0, "3", nil, "3", false},
		},
		"a refusal does not block the next": {{0, "1 2", verdicts{"1": webhook.Refused}, "1 2", false}},
		"the count survives a refusal": {
			{0, "1", verdicts{"*": webhook.Refused}, "1", true}, {0, "2", verdicts{"*": webhook.Refused}, "2+1", true}, {0, "3", nil, "3+2", false},
		},
		"the pause grows": {
			{0, "1", down, "1", false}, {firstPause / 2, "", down, "", false}, {firstPause / 2, "", down, "1", true},
			{firstPause, "", down, "", true}, {firstPause, "", nil, "1", false}, {time.Hour, "", nil, "", false},
		},
		"an outage costs one retry, and keeps the order": {
			{0, "1 2", down, "1 2", false}, {0, "3", down, "1 3", true}, {time.Hour, "", down, "1", true}, {0, "4", nil, "1 2 3 4", false},
		},
		"a failure does not block retries": {{0, "1 2", down, "1 2", false}, {time.Hour, "", verdicts{"1": webhook.Failed}, "1 2", false}},
		"a message that always fails is given up": {
			{0, "1 2", hangs, "1 2", false}, {0, "3", hangs, "1 3", false}, {0, "4", hangs, "1 4", false}, {0, "5", hangs, "5", false}, {0, "6", hangs, "6+1", false},
		},
		"an old message is given up": {{0, "1", down, "1", false}, {maxAge + time.Second, "", nil, "", false}, {0, "2", nil, "2+1", false}},
		"heartbeats do not pile up":  {{0, "h1", down, "h1", false}, {0, "h2", down, "h2", true}, {0, "1", nil, "1", false}},
	} {
		var q queue
		now := start
		for i, r := range rounds {
			now = now.Add(r.after)
			for id := range strings.FieldsSeq(r.push) {
				m := webhook.Message{ID: id, Type: webhook.Changes, Time: now}
				if id[0] == 'h' {
					m.Type = webhook.Heartbeat
				}
				q.push(m)
			}
			if got := attempt(&q, now, r.verdicts); got != r.want || (q.Problem != "") != r.problem {
				t.Errorf("%s, round %d: sent %q with problem %q, want %q", name, i, got, q.Problem, r.want)
			}
		}
	}
}

func TestQueueIsBounded(t *testing.T) {
	var q queue
	const pushed = 5 * maxQueued
	for i := range pushed {
		q.push(webhook.Message{ID: fmt.Sprint(i), Time: start})
	}

	dropped := 0
	for _, w := range q.Waiting {
		dropped += w.Dropped
	}
	if len(q.Waiting) != maxQueued || dropped != pushed-maxQueued || q.Waiting[0].ID != fmt.Sprint(dropped) {
		t.Errorf("%d messages from %s on, which report %d dropped ones", len(q.Waiting), q.Waiting[0].ID, dropped)
	}
}
