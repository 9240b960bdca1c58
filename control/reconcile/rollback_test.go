package reconcile

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/wal/level"
)

func TestRollback(t *testing.T) {
	const old, next = "0.1.0", "0.2.0"
	programs := func(in *Input) {
		for i := range in.Hosts {
			in.Hosts[i].EngineLevels = map[string]int{old: level.Automatic, next: level.Automatic + 1}
		}
	}
	forward := ask(func(c *spec.Cluster) { c.EngineVersion = next })
	// decide continues from a status, with one upgraded node.
	decide := func(s spec.ClusterStatus, change func(*Input)) Decision {
		in := scene(1, programs, node(2, upgraded), change)
		in.Cluster.Status = s
		return Decide(in)
	}
	nothing := func(*Input) {}
	finalized := func(in *Input) { in.Nodes[0].Upgrade.Finalized = level.Automatic + 1 }

	begun := Decide(scene(1, programs, forward)).Status
	if begun.EngineVersion != next || len(begun.CheckEngine(old)) != 0 || len(begun.CheckEngine("0.0.9")) == 0 {
		t.Fatalf("after the first node's upgrade: %+v", begun)
	}
	back := begun
	for range 2 { // the upgraded node must not raise the floor again
		d := decide(back, nothing)
		if back = d.Status; back.EngineVersion != old || back.Upgrade != (spec.UpgradeStatus{RolledBackFrom: next}) || len(d.Actions) != 1 || d.Actions[0].(Assign).Engine != old {
			t.Fatalf("rollback: %+v, %v", back, d.Actions)
		}
	}
	if s := decide(back, forward).Status; s.EngineVersion != next || s.Upgrade != begun.Upgrade {
		t.Errorf("an abandoned rollback: %+v", s)
	}
	for name, c := range map[string]struct {
		from             spec.ClusterStatus
		change           func(*Input)
		previous, reason string
	}{
		"a stand-in":              {begun, host("c2", func(h *Host) { delete(h.EngineLevels, old) }), old, "version " + old + " is not installed on server c2"},
		"finalized":               {begun, finalized, "", "cannot read"},
		"finalized in one region": {begun, func(in *Input) { in.Nodes[0].Upgrade.Agreed = level.Automatic + 1 }, "", "cannot read"},
		"finalized meanwhile":     {back, finalized, "", "cannot read"},
	} {
		s := decide(c.from, c.change).Status
		if s.EngineVersion != next || s.Upgrade.PreviousEngineVersion != c.previous || !strings.Contains(s.Reason, c.reason) || len(s.CheckEngine(old)) == 0 {
			t.Errorf("%s: %+v", name, s)
		}
	}
}

func TestUpgradeWaitsForTheOldestLevel(t *testing.T) {
	const old, next = "0.1.0", "0.2.0"
	for name, c := range map[string]struct {
		reads   int
		upgrade etcdfence.NodeUpgrade
		want    string
	}{
		"held":                    {level.Oldest, etcdfence.NodeUpgrade{}, old},
		"finalized in one region": {level.Oldest, etcdfence.NodeUpgrade{Agreed: level.Oldest}, old},
		"finalized":               {level.Oldest, etcdfence.NodeUpgrade{Finalized: level.Oldest}, next},
		"nothing to finalize yet": {level.Automatic, etcdfence.NodeUpgrade{}, next},
	} {
		in := scene(1, ask(func(c *spec.Cluster) { c.EngineVersion = next }))
		for i := range in.Nodes {
			in.Nodes[i].Reads, in.Nodes[i].Upgrade = c.reads, c.upgrade
		}
		d, refused := Decide(in), c.want == old
		if d.Status.EngineVersion != c.want || strings.Contains(d.Status.Reason, "redoubt upgrade finalize") != refused || (len(d.Actions) == 0) != refused {
			t.Errorf("%s: %+v, %v", name, d.Status, d.Actions)
		}
	}
}
