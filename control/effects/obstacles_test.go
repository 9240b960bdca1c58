package effects

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
)

func TestObstacles(t *testing.T) {
	s := State{Cluster: spec.Cluster{Name: "shop"}}
	c := Change{Before: s, After: s, Fleet: fleet.Overview{
		Hosts:    map[string]fleet.Host{"a": {ID: "a", Draining: true}},
		Assigned: map[string]map[string]fleet.Assignment{"a": {"n": {Cluster: "shop", Node: "n", Goal: fleet.Run}}},
	}}
	if got := OfChange(c); len(got) > 0 {
		t.Errorf("without a change: %v", got)
	}
	c.After.Settings = map[string]string{"segment-age": "3s"}
	for _, want := range []string{"waits for room: node n must be replaced", "Server a is down"} {
		if got := fmt.Sprint(OfChange(c)); !strings.Contains(got, want) {
			t.Errorf("no %q in %s", want, got)
		}
		clear(c.Fleet.Hosts)
	}
}
