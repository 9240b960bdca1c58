package reconcile

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestFailoverAvoidsAnOutvotedClock(t *testing.T) {
	wrong, right := nodeName("shop", 0, 2), nodeName("shop", 0, 3)
	for _, c := range []struct {
		replicas int
		to, want string // want "": the operation fails
	}{{2, "", right}, {2, wrong, ""}, {1, "", ""}} {
		in := scene(c.replicas)
		in.Nodes[1].Clock.Skew = 2 * time.Hour
		in.Operations = []Operation{{ID: "o", Kind: opFailover, State: OpPending, Started: noon, Arguments: map[string]string{"to": c.to}}}
		d, got := Decide(in), ""
		for _, a := range d.Actions {
			if h, ok := a.(Handover); ok {
				got = h.To
			}
		}
		refused := d.Operations[0].State == OpFailed && strings.Contains(d.Operations[0].Text, wrong+" is 2h0m0s ahead")
		if got != c.want || refused != (c.want == "") {
			t.Errorf("%+v: failover to %q, %+v", c, got, d.Operations[0])
		}
	}
}

func TestUpgradeNamesTheClockOfItsOnlySuccessor(t *testing.T) {
	in := scene(1, newEngine, node(2, upgraded))
	in.Nodes[1].Clock.Skew = -time.Hour
	actions := Decide(in).Actions
	if !slices.ContainsFunc(actions, func(a Action) bool { h, ok := a.(Handover); return ok && strings.Contains(h.Why, "1h0m0s behind") }) {
		t.Errorf("got %v", actions)
	}
}
