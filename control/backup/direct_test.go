package backup_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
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

// expect runs a subcommand of `redoubt snapshot`.
func (b *bench) expect(code int, says string, args ...string) {
	b.t.Helper()
	if out := cluster.Expect(b.t, code, b.target.Command(append([]string{"snapshot"}, args...)...)); !strings.Contains(out, says) {
		b.t.Errorf("%q does not say %q:\n%s", args, says, out)
	}
}

func TestDirectCommandsSpareResources(t *testing.T) {
	testenv.Extended(t)
	withOneAndTwoShards(t, func(t *testing.T, b *bench, _ int) {
		current, legacy, unlisted := b.list(b.resource("current")), b.list(b.legacyResource("legacy")), b.resource("unlisted")
		b.expect(0, "", "create", "--name", "old")
		b.list(reconcile.Snapshot{Name: "old"}) // a resource that only has the same name
		b.expect(0, "", "create", "--name", "new")

		b.expect(0, "current, which a control plane owns", "gc", "--keep-snapshots", "1", "--log-retention", "0", "--delete-named")
		b.wantObjects("snapshots/old/", false)
		b.expect(1, "redoubt snapshot delete current", "rm", "current", "--force")
		b.expect(1, "redoubt snapshot delete legacy", "rm", "legacy")
		b.expect(1, "--force", "rm", "unlisted")
		b.wantIntact(true, current, legacy, unlisted)

		b.expect(0, "was removed", "rm", "unlisted", "--force")
		must(t, b.For(current).Remove(t.Context(), "shop", "current"))
		b.wantIntact(false, current, unlisted)
	})
}

func TestCleanUpKeepsABackupThatHasLostItsManifest(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	must(t, b.initialize("shop"))
	b.list(b.resource("backup"))
	b.resource("newer")
	must(t, b.storeOf("shop").Delete(ctx, "snapshots/backup/manifest.json"))
	b.list(reconcile.Snapshot{Name: "unfinished"})
	old := time.Now().Add(-48 * time.Hour)
	for _, cleanUp := range []func(){
		func() { b.expect(0, "", "gc") },
		func() { must(t, b.Collect(ctx, "shop")) },
		func() {
			_, err := etcdfence.OpenCluster(b.cli, "shop", etcdfence.Options{}).UpdateTopology(ctx, func(*etcdfence.Topology) error { return nil })
			must(t, err)
			must(t, b.Maintain(ctx, "shop", func(reconcile.Log, time.Duration) bool { return true }, noProgress))
		},
	} {
		b.objects("shop", "snapshots/unfinished/0000.rdb")
		for _, name := range []string{"backup", "unfinished"} {
			must(t, os.Chtimes(b.s3.ObjectPath("redoubt/shop/snapshots/"+name+"/0000.rdb"), old, old))
		}
		cleanUp()
		b.wantObjects("snapshots/backup/", true)
		b.wantObjects("snapshots/unfinished/", false)
	}
}

func TestLastCopyOfTheDataIsNotRemoved(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	for name, change := range map[string]func(*bench){
		"it is the only snapshot": func(*bench) {},
		"the other snapshot has lost its file": func(b *bench) {
			b.resource("other")
			must(b.t, b.storeOf("shop").Delete(b.t.Context(), "snapshots/other/0000.rdb"))
		},
		"etcd was restored from a backup": func(b *bench) {
			_, err := b.cli.Delete(b.t.Context(), "/redoubt/shop/shards/0000/sealed")
			must(b.t, err)
			must(b.t, etcdfence.Open(b.cli, "shop", 0, etcdfence.Options{}).Initialize(b.t.Context(), etcdfence.Sealed{}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			must(t, b.initialize("source"))
			must(t, b.initialize("shop", b.wantSnapshot("source", "seed", 1, 0).URIs...)) // no segment has imported data
			last := b.resource("last")
			b.expect(0, "was removed", "rm", "restored")
			change(b)
			b.expect(1, "is needed", "rm", "last")
			if err := b.For(last).Remove(t.Context(), "shop", "last"); err == nil {
				t.Error("the control plane has removed it")
			}
			b.wantIntact(true, last)
		})
	}
}

func TestVerifyReportsAListedSnapshotThatHasVanished(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	b := newBench(t)
	must(t, b.initialize("shop"))
	lost := b.list(b.resource("lost"))
	b.list(b.resource("intact"))
	b.list(reconcile.Snapshot{Name: "unfinished"})
	b.list(reconcile.Snapshot{Name: "foreign", Status: spec.SnapshotStatus{URIs: []string{b.storeOf("other").URL("snapshots/foreign/0000.rdb")}}})
	b.expect(0, "lost: ok", "verify")

	must(t, b.storeOf("shop").Delete(t.Context(), "snapshots/lost/manifest.json", "snapshots/lost/0000.rdb"))
	b.expect(3, "lost: FAILED", "verify")
	b.expect(0, "intact: ok", "verify", "intact")

	// A deletion removes the files before the resource.
	status, err := json.Marshal(lost.Status)
	must(t, err)
	value, err := json.Marshal(wire.Resource[spec.Snapshot]{Spec: spec.Snapshot{Name: "lost", ClusterName: "shop"}, Status: status, Deleting: &wire.Deletion{}})
	must(t, err)
	_, err = b.cli.Put(t.Context(), "/redoubt-control/snapshots/lost", string(value))
	must(t, err)
	b.expect(0, "intact: ok", "verify")
}
