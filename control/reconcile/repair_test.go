package reconcile

import (
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestNodesWithDisputedDataKeepRunning(t *testing.T) {
	upgrade := func(c *spec.Cluster) { c.EngineVersion = "0.2.0" }
	shrink := func(c *spec.Cluster) { c.NumReplicasPerShard = 0 }
	halted := etcdfence.NodeRepair{Quarantine: "why", Halted: true}
	for name, c := range map[string]struct {
		change  func(*spec.Cluster)
		repair  etcdfence.NodeRepair
		applied uint64
		acts    bool
	}{
		"upgrade":                      {upgrade, etcdfence.NodeRepair{}, 1, true},
		"upgrade, halted":              {upgrade, halted, 1, false},
		"upgrade, halted without data": {upgrade, halted, 0, true},
		"upgrade, disputed":            {upgrade, etcdfence.NodeRepair{Disputed: true}, 1, false},
		"upgrade, delayed reload":      {upgrade, etcdfence.NodeRepair{Quarantine: "why", ReloadAt: time.Unix(1, 0)}, 1, true},
		"shrink":                       {shrink, etcdfence.NodeRepair{}, 1, true},
		"shrink, halted":               {shrink, halted, 1, false},
	} {
		in := scene(1, ask(c.change))
		n := &in.Nodes[1]
		n.Role, n.Repair, n.Applied = roleLoading, c.repair, c.applied
		if d := Decide(in); (len(d.Actions) > 0) != c.acts {
			t.Errorf("%s: %v", name, d.Actions)
		}
	}
}

func TestNodesKeepRunningWhileStorageCannotRestoreThem(t *testing.T) {
	for _, critical := range []bool{false, true} {
		in := scene(1, ask(func(c *spec.Cluster) { c.EngineVersion = "0.2.0" }))
		in.Damage = map[int]Damage{0: {Critical: critical}}
		if d := Decide(in); (len(d.Actions) == 0) != critical {
			t.Errorf("critical %v: %v", critical, d.Actions)
		}
	}
}

func TestNodeWhoseDifferenceRecursIsTheLastSuccessor(t *testing.T) {
	for unreliable, want := range map[int]int{2: 3, 3: 2} {
		in := scene(2, newEngine, node(2, upgraded), node(3, upgraded))
		in.Nodes[unreliable-1].Repair.Recurrences = 1
		actions := Decide(in).Actions
		if !slices.ContainsFunc(actions, func(a Action) bool { h, ok := a.(Handover); return ok && h.To == nodeName("shop", 0, want) }) {
			t.Errorf("node %d is unreliable: %v", unreliable, actions)
		}
	}
}
