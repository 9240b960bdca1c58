package checkup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
)

// result has one machine for each letter of listed. Those that are also in down do not answer.
func result(second int64, listed, down string) wire.Health {
	h := wire.Health{Checked: time.Unix(second, 0)}
	for name := range strings.SplitSeq(listed, "") {
		m := wire.MachineHealth{Name: name, Status: "ready"}
		if strings.Contains(down, name) {
			m.Status = "down"
			h.Conditions = append(h.Conditions, wire.Condition{Code: condition.MachineDown, Machine: name})
		}
		h.Machines = append(h.Machines, m)
	}
	return h
}

func TestMachineEvents(t *testing.T) {
	for _, c := range []struct {
		before, after wire.Health
		want          string
	}{
		{result(0, "abc", ""), result(5, "abc", "c"), "Warning MachineDown hosts/c;"},
		{result(0, "abc", "c"), result(5, "abc", "c"), ""},
		{result(0, "abc", "c"), result(5, "abc", "b"), "Warning MachineDown hosts/b;Normal MachineUp hosts/c;"},
		{result(0, "abc", "c"), result(5, "ab", ""), ""}, // removed
	} {
		got := ""
		for _, e := range machineEvents(c.before, c.after) {
			got += fmt.Sprintf("%s %s %s;", e.Type, e.Reason, e.Resource)
		}
		if got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestOutageIsRecordedOnceItHasEnded(t *testing.T) {
	alone := func(h wire.Health) wire.Health {
		h.Conditions = append(h.Conditions, wire.Condition{Code: condition.NoQuorum})
		return h
	}
	var o outage
	var events []wire.Event
	for _, h := range []wire.Health{
		result(5, "abc", ""), alone(result(10, "abc", "bc")), alone(result(20, "abc", "c")),
		result(5, "abc", ""), result(70, "abc", ""), result(75, "abc", ""),
	} {
		events = append(events, o.observe("a", h)...)
	}
	if len(events) != 1 || events[0].Message != "server a reached no quorum of etcd for about 1m0s, and got no answer from b, c" {
		t.Errorf("%+v", events)
	}
}

func TestEventWaitsForEtcd(t *testing.T) {
	err, attempts := errors.New("no leader"), 0
	q := eventQueue{func(context.Context) error {
		attempts++
		return err
	}}
	_ = q.flush(t.Context())
	err = nil
	_ = q.flush(t.Context())
	if attempts != 2 || len(q) != 0 {
		t.Errorf("%d attempts, %d left", attempts, len(q))
	}
}
