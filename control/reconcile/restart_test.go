package reconcile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
)

func TestRollingRestart(t *testing.T) {
	const at = "2026-01-31T12:00:00Z"
	asked := ask(func(c *spec.Cluster) { c.RestartedAt = at })
	restarted := moved(func(a *fleet.Assignment) { a.RestartedAt = at })
	if d := Decide(scene(1, asked)); len(d.Actions) > 0 || len(d.Status.PendingChanges) == 0 || !strings.Contains(d.Status.Reason, "too old") {
		t.Errorf("with older agents: %v, %+v", d.Actions, d.Status)
	}
	for _, c := range []struct {
		in   Input
		want string
	}{
		{scene(1, asked), "[restart node shop-0001-002"},
		{scene(1, asked, node(2, restarted)), "[fail over shard 0"},
		{scene(1, asked, node(1, restarted), node(2, restarted)), "[]"},
		{scene(1, node(1, restarted), node(2, restarted)), "[]"},
		{scene(0, asked), "[assign node shop-0001-002"},
	} {
		for i := range c.in.Hosts {
			c.in.Hosts[i].RollingRestarts = true
		}
		d := Decide(c.in)
		if got := fmt.Sprint(d.Actions); !strings.HasPrefix(got, c.want) || len(d.Actions) > 1 {
			t.Errorf("got %s, want %s", got, c.want)
		}
		for _, action := range d.Actions {
			if a, ok := action.(Assign); ok && a.RestartedAt != at {
				t.Errorf("%v would be repeated", a)
			}
		}
	}
}
