package operator

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/server/roster"
)

// departureOfA has two servers with room for one node each. The only node of cluster shop runs on a.
func departureOfA() *departure {
	d := &departure{
		survey:   roster.Survey{Statuses: map[string]roster.Status{}},
		fleet:    fleet.Overview{Hosts: map[string]fleet.Host{}, Assigned: map[string]map[string]fleet.Assignment{"a": {}, "b": {}}},
		clusters: map[string]wire.Resource[spec.Cluster]{}, nodes: map[string]etcdfence.NodeInfo{},
	}
	for _, name := range []string{"a", "b"} {
		d.survey.Machines = append(d.survey.Machines, roster.Machine{ID: name, Name: name, Address: name})
		d.survey.Statuses[name] = roster.Status{Settings: &roster.Settings{}}
		d.fleet.Hosts[name] = fleet.Host{ID: name, AZ: name, Memory: 1 << 30, FirstPort: 1, LastPort: 9, Engines: []string{"v1"}}
	}
	d.server = d.survey.Machines[0]
	return d.with("a", "shop", "primary")
}

func (d *departure) with(host, cluster, role string) *departure {
	name := cluster + "-" + host
	d.fleet.Assigned[host][name] = fleet.Assignment{Cluster: cluster, Node: name, Goal: fleet.Run, Engine: "v1", Memory: 1 << 30}
	d.clusters[cluster], d.nodes[name] = wire.Resource[spec.Cluster]{}, etcdfence.NodeInfo{Role: role}
	return d
}

func TestRemovalKeepsTheLastNode(t *testing.T) {
	full := func(d *departure) *departure { return d.with("b", "other", "primary") }
	for name, c := range map[string]struct {
		change         func(*departure)
		refused, waits bool
	}{
		"room elsewhere":           {func(*departure) {}, false, true},
		"no room":                  {func(d *departure) { full(d) }, true, true},
		"room for one of two":      {func(d *departure) { d.with("a", "other", "primary") }, true, true},
		"a replica":                {func(d *departure) { d.with("b", "shop", "replica") }, false, false},
		"a replica that loads":     {func(d *departure) { d.with("b", "shop", "loading") }, false, true},
		"a replica that has died":  {func(d *departure) { delete(d.with("b", "shop", "replica").survey.Statuses, "b") }, true, true},
		"a replica that leaves":    {func(d *departure) { d.with("b", "shop", "replica").survey.Machines[1].Removing = true }, true, true},
		"a dead server":            {func(d *departure) { delete(full(d).survey.Statuses, "a") }, false, false},
		"a node that does not run": {func(d *departure) { delete(full(d).nodes, "shop-a") }, false, false},
		"a deleted cluster":        {func(d *departure) { delete(full(d).clusters, "shop") }, false, false},
		"kept writes":              {func(d *departure) { full(d).nodes["shop-a"] = etcdfence.NodeInfo{Role: "loading", KeptWrites: true} }, true, true},
		"room in a forbidden zone": {func(d *departure) {
			d.clusters["shop"] = wire.Resource[spec.Cluster]{Spec: spec.Cluster{AvailabilityZones: []string{"a"}}}
		}, true, true},
	} {
		d := departureOfA()
		c.change(d)
		if room, successors := d.checkRoom(), d.checkSuccessors(); roster.IsRefusal(room) != c.refused || (successors != nil) != c.waits {
			t.Errorf("%s: room: %v; successors: %v", name, room, successors)
		}
		if text := strings.Join(d.describeRemoval(true), "\n"); strings.Contains(text, "is unavailable") != c.refused || !strings.Contains(text, "cannot be undone") {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}

func TestSilentServerIsDeadOnceItsAgentIs(t *testing.T) {
	d := departureOfA()
	if delete(d.survey.Statuses, "a"); d.doubtful() != "a" {
		t.Error("one missed answer was enough")
	}
	if delete(d.fleet.Hosts, "a"); d.doubtful() != "" {
		t.Error("a dead server is awaited")
	}
}

func TestRemovalNamesTheKeyFile(t *testing.T) {
	d := departureOfA()
	d.key = "file:/etc/master.key"
	if text := strings.Join(d.describeRemoval(false), " "); !strings.Contains(text, "/etc/master.key, is deleted too, unless") {
		t.Error(text)
	}
}

func TestDrainOfTheLastServerMovesNothing(t *testing.T) {
	d := departureOfA().with("b", "shop", "replica")
	d.fleet.Hosts["b"] = fleet.Host{ID: "b", Draining: true}
	if text := d.describeDrain()[0]; !strings.Contains(text, "stays until") || !strings.Contains(text, "1 draining") {
		t.Error(text)
	}
}
