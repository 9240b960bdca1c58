package provider

import (
	"testing"

	"github.com/redoubtdb/redoubt/control/wire"
)

func TestReplacementLeavesAFinalSnapshot(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	w := c.newWorkspace(t, cluster(`parameters = { module-dialect = "valkey" }`))
	says := func(want int, text string, args ...string) {
		t.Helper()
		out, code := w.start(append(args, "-no-color")...).end()
		if code != want || !words(text).MatchString(out) {
			t.Fatalf("%v: exit code %d, want %d and %q\n%s", args, code, want, text, out)
		}
	}
	onlySnapshot := func() string {
		t.Helper()
		all, err := c.client.Snapshots.List(t.Context())
		if err != nil || len(all) != 1 || !all[0].Spec.Temporary {
			t.Fatalf("the snapshots: %+v, %v", all, err)
		}
		return all[0].Spec.Name
	}
	hasDialect := func(want string) {
		t.Helper()
		now, err := c.client.Clusters.Get(t.Context(), "main")
		if err != nil || now.Spec.Parameters["module-dialect"] != want {
			t.Fatalf("want the dialect %q: %+v, %v", want, now, err)
		}
	}
	w.apply()
	w.configure(cluster("skip_final_snapshot = true\nprevent_data_loss = false"))
	says(0, "is kept for 7 days", "apply", "-auto-approve", "-replace="+main)

	// The snapshot restores the parameters, unless the configuration has its own.
	restored := `snapshot_name = "` + onlySnapshot() + `"` + "\nprevent_data_loss = false\n"
	w.configure(cluster(restored + "skip_final_snapshot = true"))
	w.apply()
	hasDialect("valkey")
	says(0, "valkey", "show")
	w.empty()

	// An apply that has lost its result adopts the cluster, although the configuration names no parameters.
	says(0, "Removed", "state", "rm", main)
	w.apply()
	w.configure(cluster(restored + "parameters = {}"))
	says(0, "1 destroyed", "apply", "-auto-approve", "-replace="+main)
	hasDialect("")
	onlySnapshot()

	c.failing("clusters/main", "the bucket is full")
	c.hold(wire.Snapshots)
	says(1, "redoubt cluster delete main --skip-final-snapshot", "destroy", "-auto-approve")
}

// An older control plane takes a final snapshot only if the request asks for it.
func TestDeletionAsksForAFinalSnapshot(t *testing.T) {
	if d := new(clusterModel).deletion(); !d.DefaultFinalSnapshot {
		t.Errorf("the request is %+v", d)
	}
}
