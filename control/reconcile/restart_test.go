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
