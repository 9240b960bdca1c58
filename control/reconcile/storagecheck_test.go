package reconcile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
)

func TestDeletionKeepsTheOnlyGoodCopyRunning(t *testing.T) {
	type changes = []func(*Input)
	silent := func(in *Input) { in.Assigned[0].Status.State = fleet.Starting }
	exited := func(in *Input) { in.Assigned[0].Status.State = fleet.BackingOff }
	for name, c := range map[string]struct {
		changes changes
		stops   bool
	}{
		"it serves":               {nil, false},
		"it has stalled":          {changes{unregistered(1), silent}, false},
		"its machine has stalled": {changes{unregistered(1), host("a1", gone(0))}, false},
		"its machine is lost":     {changes{unregistered(1), host("a1", gone(day))}, true},
		"it keeps its writes":     {changes{deposed(true)}, false},
		"it has exited":           {changes{unregistered(1), exited}, true},
	} {
		in := scene(0, c.changes...)
		in.Cluster.Deleting, in.ChecksStorage = &Deleting{FinalSnapshotName: "last"}, true
		in.Jobs["check-storage/0"], in.Damage = Job{Done: true}, map[int]Damage{0: {Critical: true}}
		if got := fmt.Sprint(Decide(in).Actions); strings.Contains(got, "stop node") != c.stops {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// deposed ends the primary's term during a write.
func deposed(keepsWrites bool) func(*Input) {
	return func(in *Input) {
		in.Shards[0] = Shard{Initialized: true, Tail: 1000}
		in.Nodes[0].Role, in.Nodes[0].KeptWrites = roleLoading, keepsWrites
	}
}

func TestNodeThatKeepsItsWritesIsNotRestarted(t *testing.T) {
	for _, keeps := range []bool{true, false} {
		in := scene(0, deposed(keeps))
		in.Cluster.Spec.EngineVersion = "0.2.0"
		if got := fmt.Sprint(Decide(in).Actions); strings.Contains(got, "shop-0001-001") == keeps {
			t.Errorf("it keeps its writes: %v; actions: %s", keeps, got)
		}
	}
}
