package repair

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestReloadsBackOff(t *testing.T) {
	var c recurrence
	now := time.Unix(1e9, 0)
	for i, minutes := range []time.Duration{0, 1, 4, 16, 64, 256, 1024, 1440, 1440} {
		now = now.Add(48 * time.Hour)
		if delay := c.note(now); delay != minutes*time.Minute || c.count(now) != i {
			t.Errorf("difference %d: delay %v, %d recurrences", i+1, delay, c.count(now))
		}
	}
	if now = now.Add(forgetAfter); c.count(now) != 0 || c.note(now) != 0 {
		t.Errorf("not forgotten: %+v", c)
	}
}

func TestOnlyABetterReplicaIsWaitedFor(t *testing.T) {
	now := time.Unix(1e9, 0)
	for _, c := range []struct {
		own, theirs int
		role        string
		want        time.Duration
	}{{0, 0, "replica", 0}, {1, 0, "replica", lastChoiceFor}, {1, 1, "replica", 0}, {1, 0, "loading", 0}, {1, 0, "primary", 0}} {
		r, peers := recurrence{times: c.own + 1, last: now}, []etcdfence.NodeInfo{{Role: c.role, Repair: etcdfence.NodeRepair{Recurrences: c.theirs}}}
		if first, later := r.yield(now, 7, etcdfence.NodeClock{}, peers), r.yield(now.Add(lastChoiceFor), 7, etcdfence.NodeClock{}, peers); first != c.want || later != 0 {
			t.Errorf("%+v: waits %v, and then %v", c, first, later)
		}
	}
}
