package plane

import (
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
)

func TestChangedClusters(t *testing.T) {
	overview := func() fleet.Overview {
		return fleet.Overview{
			Hosts:     map[string]fleet.Host{"h": {ID: "h"}},
			Assigned:  map[string]map[string]fleet.Assignment{"h": {"a1": {Cluster: "a"}, "b1": {Cluster: "b", TLS: &fleet.TLS{CA: "ca"}}}},
			Statuses:  map[string]map[string]fleet.Status{"h": {"a1": {State: fleet.Running}}},
			Endpoints: map[string]fleet.Endpoint{"a": {PrimaryPort: 1}, "b": {PrimaryPort: 2}},
		}
	}
	for name, c := range map[string]struct {
		change func(fleet.Overview)
		want   string
	}{
		"assignment":    {func(o fleet.Overview) { delete(o.Assigned["h"], "a1") }, "a"},
		"certificate":   {func(o fleet.Overview) { o.Assigned["h"]["b1"].TLS.CA = "next" }, "b"},
		"status":        {func(o fleet.Overview) { o.Statuses["h"]["b1"] = fleet.Status{State: fleet.Failed} }, "b"},
		"endpoint":      {func(o fleet.Overview) { delete(o.Endpoints, "b") }, "b"},
		"host and node": {func(o fleet.Overview) { clear(o.Hosts); clear(o.Statuses) }, ""},
		"nothing":       {func(fleet.Overview) {}, ""},
	} {
		changed := overview()
		c.change(changed)
		for _, got := range [][]string{changedClusters(overview(), changed), changedClusters(changed, overview())} {
			if !slices.Equal(got, []string{c.want}) {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		}
	}
}
