package backup_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/test/cluster"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// list stores a resource in etcd, as the control plane does.
func (b *bench) list(s reconcile.Snapshot) reconcile.Snapshot {
	status, err := json.Marshal(s.Status)
	must(b.t, err)
	value, err := json.Marshal(wire.Resource[spec.Snapshot]{Spec: spec.Snapshot{Name: s.Name, ClusterName: "shop"}, Status: status, Created: s.Created})
	must(b.t, err)
	_, err = b.cli.Put(b.t.Context(), "/redoubt-control/snapshots/"+s.Name, string(value))
	must(b.t, err)
	return s
}

func TestDirectCommandsSpareResources(t *testing.T) {
	testenv.Extended(t)
	withOneAndTwoShards(t, func(t *testing.T, b *bench, _ int) {
		expect := func(code int, says string, args ...string) {
			t.Helper()
			if out := cluster.Expect(t, code, b.target.Command(append([]string{"snapshot"}, args...)...)); !strings.Contains(out, says) {
				t.Errorf("%q does not say %q:\n%s", args, says, out)
			}
		}
		current, legacy, unlisted := b.list(b.resource("current")), b.list(b.legacyResource("legacy")), b.resource("unlisted")
		expect(0, "", "create", "--name", "old")
		b.list(reconcile.Snapshot{Name: "old"}) // a resource that only has the same name
		expect(0, "", "create", "--name", "new")

		expect(0, "current, which a control plane owns", "gc", "--keep-snapshots", "1", "--log-retention", "0")
		b.wantObjects("snapshots/old/", false)
		expect(1, "redoubt cluster snapshot rm current", "rm", "current", "--force")
		expect(1, "redoubt cluster snapshot rm legacy", "rm", "legacy")
		expect(1, "--force", "rm", "unlisted")
		b.wantIntact(true, current, legacy, unlisted)

		expect(0, "was removed", "rm", "unlisted", "--force")
		must(t, b.For(current).Remove(t.Context(), "shop", "current"))
		b.wantIntact(false, current, unlisted)
	})
}
