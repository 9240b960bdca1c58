package reconcile

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
)

// An operation whose nodes fit on no host fails early, unless something may still make room.
func TestOperationFailsEarlyWithoutRoom(t *testing.T) {
	waiting := func(in *Input) {
		in.Cluster.Status, in.Assigned, in.Nodes = spec.ClusterStatus{}, nil, nil
		in.Operations = []Operation{{ID: "o", Kind: "create", Version: in.Cluster.Version}}
		in.Stalled, in.FleetIdle = noon.Add(-time.Minute), true
	}
	onEveryHost := func(a fleet.Assignment) func(*Input) {
		return func(in *Input) {
			a.Cluster, a.Goal = "other", fleet.Run
			for _, h := range in.Hosts {
				a.Node = "other-" + h.ID
				in.Assigned = append(in.Assigned, Assigned{Host: h.ID, Assignment: a})
			}
		}
	}
	port := func(n int) func(*Input) { return func(in *Input) { in.Cluster.Spec.Port = n } }
	full := onEveryHost(fleet.Assignment{Port: 6379, Memory: 4 << 30})
	type changes = []func(*Input)
	for name, c := range map[string]struct {
		change      changes
		state, text string
	}{
		"memory is used up":     {changes{full}, OpFailed, "6 without enough memory"},
		"the port is in use":    {changes{port(6380), onEveryHost(fleet.Assignment{Port: 6380})}, OpFailed, "6 without a free port"},
		"the port is no host's": {changes{port(7000)}, OpFailed, "6 with only ports 6379-6399"},
		"the engine is missing": {changes{func(in *Input) { in.Cluster.Spec.EngineVersion = "0.3.0" }}, OpFailed, "6 without the engine"},

		"it has only just stalled":    {changes{full, func(in *Input) { in.Stalled = noon.Add(-time.Second) }}, OpRunning, "memory"},
		"another cluster is changing": {changes{full, func(in *Input) { in.FleetIdle = false }}, OpRunning, "memory"},
		"a node is stopping":          {changes{full, func(in *Input) { in.Assigned[0].Goal = fleet.Stop }}, OpRunning, "memory"},
		"a host is gone":              {changes{full, host("a1", gone(time.Minute))}, OpRunning, "memory"},
		"a host is draining":          {changes{full, host("a1", func(h *Host) { h.Draining = true })}, OpRunning, "memory"},
		"hosts are joining":           {changes{full, host("a1", func(h *Host) { h.Since = noon.Add(-time.Second) })}, OpRunning, "memory"},
	} {
		ops := Decide(scene(1, append(changes{waiting}, c.change...)...)).Operations
		if len(ops) != 1 || ops[0].State != c.state || !strings.Contains(ops[0].Text, c.text) {
			t.Errorf("%s: %+v, want %s with %q", name, ops, c.state, c.text)
		}
	}
}

func TestMemoryKnowsWhenTheFleetIsIdle(t *testing.T) {
	m := newMemory()
	expect := func(what string, since time.Time, want bool) {
		t.Helper()
		if got := m.idle("shop", since); got != want {
			t.Errorf("%s: idle is %v", what, got)
		}
	}
	m.see(noon, []fleet.Host{{ID: "a"}}, nil)
	m.noteBusy("shop", true)
	expect("only the cluster itself is busy", noon, true)
	m.noteBusy("other", true)
	expect("another cluster is busy", noon, false)
	m.forget("other")
	expect("it was deleted", noon, true)

	lost := noon.Add(time.Minute)
	m.see(lost, nil, nil)
	if hosts := m.see(lost.Add(2*keepGone), nil, nil); len(hosts) != 0 {
		t.Fatalf("still known: %v", hosts)
	}
	expect("a host was lost and forgotten", noon, false)
	expect("that was long ago", lost.Add(time.Second), true)
}
