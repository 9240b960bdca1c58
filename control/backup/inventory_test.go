package backup_test

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/backup"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// resource creates a snapshot of cluster shop for a new resource.
func (b *bench) resource(name string) reconcile.Snapshot {
	b.t.Helper()
	s := reconcile.Snapshot{Name: name, Created: time.Now()}
	var err error
	s.Status, err = b.For(s).Create(b.t.Context(), "shop", name, noProgress)
	must(b.t, err)
	return s
}

// legacyResource is resource with a manifest as earlier versions and the CLI write it.
func (b *bench) legacyResource(name string) reconcile.Snapshot {
	b.t.Helper()
	s, store, key := b.resource(name), b.storeOf("shop"), "snapshots/"+name+"/manifest.json"
	with, err := store.Get(b.t.Context(), key)
	must(b.t, err)
	without := regexp.MustCompile(`,\s*"resource": *"[^"]*"`).ReplaceAll(with, nil)
	if len(without) == len(with) {
		b.t.Fatalf("the manifest names no resource: %s", with)
	}
	must(b.t, store.Put(b.t.Context(), key, without, s3segments.PutOptions{}))
	return s
}

func (b *bench) wantIntact(want bool, all ...reconcile.Snapshot) {
	b.t.Helper()
	for _, s := range all {
		if uris, err := b.Locate(b.t.Context(), s); want && len(uris) != len(s.Status.URIs) || !want && !errors.Is(err, reconcile.ErrSnapshotLost) {
			b.t.Errorf("snapshot %s: %v, %v; want intact: %v", s.Name, uris, err, want)
		}
	}
}

func withOneAndTwoShards(t *testing.T, test func(t *testing.T, b *bench, shards int)) {
	t.Parallel()
	for name, shards := range map[string]int{"one shard": 1, "two shards": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			must(t, b.InitializeCluster(t.Context(), "shop", shards, nil, noProgress))
			test(t, b, shards)
		})
	}
}

func TestResourceAdoptsAndRemovesOnlyItsOwnSnapshot(t *testing.T) {
	testenv.Extended(t)
	withOneAndTwoShards(t, func(t *testing.T, b *bench, _ int) {
		ctx := t.Context()
		current, legacy := b.resource("current"), b.legacyResource("legacy")
		retried := reconcile.Snapshot{Name: current.Name, Created: current.Created}
		if again, err := b.For(retried).Create(ctx, "shop", "current", noProgress); err != nil || !again.CreatedAt.Equal(current.Status.CreatedAt) {
			t.Errorf("a second attempt: %+v, %v", again, err)
		}
		for _, s := range []reconcile.Snapshot{current, legacy} {
			other := b.For(reconcile.Snapshot{Name: s.Name, Created: time.Now()})
			if _, err := other.Create(ctx, "shop", s.Name, noProgress); !errors.Is(err, reconcile.ErrPermanent) {
				t.Errorf("another resource named %s: %v", s.Name, err)
			}
			must(t, other.Remove(ctx, "shop", s.Name))
			b.wantIntact(true, s)
			must(t, b.For(s).Remove(ctx, "shop", s.Name))
			b.wantObjects("snapshots/"+s.Name+"/", false)
			b.legacyResource(s.Name)
			b.wantIntact(false, s)
		}
	})
}

func TestPurgeKeepsWhatItCannotProveDisposable(t *testing.T) {
	testenv.Extended(t)
	withOneAndTwoShards(t, func(t *testing.T, b *bench, shards int) {
		ctx := t.Context()
		legacy, forgotten, operators := b.legacyResource("legacy"), b.resource("forgotten"), b.legacyResource("restore.copy.mine")
		scheduled, deleting := b.resource(spec.AutomaticSnapshotName("shop", time.Now())), b.resource("deleting")
		left := b.objects("shop", "dump.rdb", "nested/shards/0000/segments/a", "gc/plan.json", "removed/0003.json", "snapshots/unfinished/0000.rdb",
			"snapshots/_damage/0000-0000000001.json",
			"snapshots/damaged/manifest.json", "aside/x/snapshots/diverged/manifest.json", "aside/x/recovery-0000.json", "aside/x/shards/0000/segments/a")
		must(t, b.Abandon(ctx, "copy", "shop"))
		moved, err := b.For(legacy, deleting).Purge(ctx, "shop", []string{"legacy"}, noProgress)
		if must(t, err); len(moved["legacy"]) != shards || len(moved[reconcile.Unmanaged]) != 4 || left() != 2 {
			t.Errorf("moved %v, and %d objects are left", moved, left())
		}
		b.wantIntact(true, legacy, forgotten, operators)
		b.wantIntact(false, scheduled, deleting)

		// The next cluster with this name reuses a snapshot's name.
		must(t, b.InitializeCluster(ctx, "shop", shards, nil, noProgress))
		namesake := b.resource("forgotten")
		for range 2 {
			again, err := b.For(legacy, namesake).Purge(ctx, "shop", []string{"legacy", "forgotten"}, noProgress)
			if must(t, err); !slices.Equal(again["legacy"], moved["legacy"]) {
				t.Errorf("moved %v, then %v", moved, again)
			}
			namesake.Status.URIs = again["forgotten"]
		}
		must(t, b.InitializeCluster(ctx, "copy", 1, namesake.Status.URIs, noProgress))
		b.wantIntact(true, forgotten, namesake)
		must(t, b.For(namesake).Remove(ctx, "shop", "forgotten"))
		b.wantIntact(true, forgotten)
		b.wantIntact(false, namesake)
	})
}

func TestPurgeStopsAtALossThatIsNotRecorded(t *testing.T) {
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	must(t, b.initialize("shop"))
	noFile, noManifest := b.resource("a"), b.resource("b")
	must(t, b.storeOf("shop").Delete(ctx, "snapshots/a/0000.rdb", "snapshots/b/manifest.json"))
	b.wantIntact(false, noFile, noManifest)
	for _, s := range []*reconcile.Snapshot{&noFile, &noManifest} {
		if _, err := b.For(noFile, noManifest).Purge(ctx, "shop", []string{"a", "b"}, noProgress); !errors.Is(err, reconcile.ErrSnapshotLost) {
			t.Errorf("snapshot %s: %v", s.Name, err)
		}
		b.wantObjects("shards/", true)
		s.Status.Status = spec.Failed
	}
	w, archived := b.For(noFile, noManifest), b.objects("_deleted")
	_, err := w.Purge(ctx, "shop", []string{"a", "b"}, noProgress)
	if must(t, err); archived() != 2 {
		t.Errorf("%d of the 2 remaining files were kept", archived())
	}
	if must(t, errors.Join(w.Remove(ctx, "shop", "a"), w.Remove(ctx, "shop", "b"))); archived() != 0 {
		t.Errorf("%d files outlive their resources", archived())
	}
}

func TestCreationKeepsTheImportOfALostCluster(t *testing.T) {
	testenv.Extended(t)
	withOneAndTwoShards(t, func(t *testing.T, b *bench, shards int) {
		ctx, files := t.Context(), b.resource("s").Status.URIs
		b.config.Alone = true
		w := b.elect(hooked{})
		want := func(data, conflict bool) {
			t.Helper()
			found, err := w.HasData(ctx, "copy")
			must(t, err)
			why, err := backup.NewReader(b.config).ClusterConflict(ctx, "copy")
			if must(t, err); found != data || strings.Contains(why, "redoubt recover") != conflict {
				t.Errorf("has data: %v; conflict: %q", found, why)
			}
		}
		want(false, false)
		must(t, w.InitializeCluster(ctx, "copy", shards, files, noProgress))
		_, err := b.cli.Delete(ctx, "/redoubt/copy/shards/0000/sealed") // as if the import had been interrupted
		must(t, err)
		must(t, w.InitializeCluster(ctx, "copy", shards, files, noProgress))
		want(true, false)

		_, err = b.cli.Delete(ctx, "/redoubt/copy/", clientv3.WithPrefix())
		must(t, err)
		if err := w.InitializeCluster(ctx, "copy", shards, files, noProgress); !errors.Is(err, reconcile.ErrPermanent) {
			t.Errorf("created over the lost cluster: %v", err)
		}
		want(true, true)
	})
}

// A deletion must not wait for a data key that no node will create anymore.
func TestFinalSnapshotOfALogThatWasNeverEncrypted(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	b := newBench(t)
	must(t, b.initialize("shop"))
	keyed := b.Encrypted(reconcile.Encryption{Keys: []string{keytest.File(t)}, SnapshotIfLog: true})
	_, err := keyed.Create(t.Context(), "shop", "last", noProgress)
	must(t, err)
}
