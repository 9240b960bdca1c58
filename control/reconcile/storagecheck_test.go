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
