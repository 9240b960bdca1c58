package backup_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/backup"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestFolderOfAnother: a cluster whose objects were taken over from another etcd can be
// deleted, and they stay; none begins in a folder that another one has.
func TestFolderOfAnother(t *testing.T) {
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	quiet := func(string) {}
	must(t, b.initialize("shop"))
	count := b.objects("shop", "shards/0000/segments/00000000000000000001-00000000000000000002-5.seg")
	c := b.config.Store
	c.Cluster = "shop"
	store, err := s3segments.OpenStore(ctx, c)
	must(t, err)
	defer store.Close()
	objects := s3segments.NewShard(store, 0)
	first, err := objects.Owner(ctx)
	if must(t, err); first == nil || first.Generation != 1 || !strings.HasPrefix(first.By, "redoubt control on ") {
		t.Fatalf("the owner of a new cluster is %+v", first)
	}
	another := objects.NewOwner("another", 2)
	another.By = "redoubt recover"
	must(t, objects.PutOwner(ctx, another))

	var said []string
	_, err = b.elect(hooked{}).Purge(ctx, "shop", nil, func(s string) { said = append(said, s) })
	if must(t, err); count() != 1 || b.keys("/redoubt/shop/") != 0 || !strings.Contains(strings.Join(said, "\n"), "by redoubt recover") {
		t.Errorf("%d objects and %d keys are left, %q", count(), b.keys("/redoubt/shop/"), said)
	}
	if err := b.initialize("shop"); !errors.Is(err, reconcile.ErrPermanent) || !strings.Contains(err.Error(), "Another cluster shop may be using") {
		t.Errorf("begin where another cluster has data: %v", err)
	}
	must(t, store.Delete(ctx, "shards/0000/segments/00000000000000000001-00000000000000000002-5.seg"))
	if err := b.initialize("shop"); !errors.Is(err, reconcile.ErrPermanent) || !errors.Is(err, s3segments.ErrNotOwner) {
		t.Errorf("begin where another cluster may have begun a moment ago: %v", err)
	}
	b.config.Alone = true
	must(t, b.elect(hooked{}).Initialize(ctx, "shop", 0, nil, quiet))
	if o, err := objects.Owner(ctx); err != nil || o.Generation != 3 || o.ID == another.ID {
		t.Errorf("the owner is %+v, %v", o, err)
	}
	_, err = b.elect(hooked{}).Purge(ctx, "shop", nil, quiet)
	if o, oerr := objects.Owner(ctx); err != nil || oerr != nil || o != nil {
		t.Errorf("purge: %v; the owner is %+v, %v", err, o, oerr)
	}
}

// If etcd is lost before the first resharding has moved a slot, only the first shard is recovered.
func TestShardThatNeverJoinedIsNoConflict(t *testing.T) {
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	stray := s3segments.NewShard(b.storeOf("shop"), 1)
	must(t, stray.PutOwner(ctx, stray.NewOwner("lost", 1)))
	for _, recovered := range []bool{false, true} {
		if why, err := backup.NewReader(b.config).ClusterConflict(ctx, "shop"); err != nil || (why == "") != recovered {
			t.Errorf("recovered: %v; conflict: %q, %v", recovered, why, err)
		}
		must(t, b.initialize("shop"))
	}
}

func TestCleanUpChecksTheOwnerOfEachShard(t *testing.T) {
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	run := func(args ...string) string {
		out, _, err := testenv.Run(ctx, testenv.Command{
			Name: "redoubt", Path: testenv.Redoubt(t), Env: b.s3.Env(), Args: append(append(args, "--cluster", "shop"), b.args...),
		})
		must(t, err)
		return out
	}
	must(t, b.InitializeCluster(ctx, "shop", 2, nil, noProgress))
	for _, name := range []string{"a", "b", "c"} {
		run("snapshot", "create", "--shard", "1", "--name", name)
	}
	taken := s3segments.NewShard(b.storeOf("shop"), 1)
	must(t, taken.PutOwner(ctx, taken.NewOwner("another", 2)))
	for _, args := range [][]string{{"snapshot", "rm", "a"}, {"snapshot", "gc", "--keep-snapshots", "1", "--log-retention", "0", "--delete-named"}} {
		if out := run(args...); !strings.Contains(out, "belong to another etcd") {
			t.Errorf("%v: %s", args, out)
		}
	}
	b.wantObjects("snapshots/a/", true)
	b.wantObjects("snapshots/b/", true)
}

// After a recovery, the new control plane creates the snapshot that the old one has begun.
func TestRetryKeepsTheUploadOfANewOwner(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	must(t, b.initialize("shop"))
	interrupted, cancel := context.WithCancel(t.Context())
	defer cancel()
	if _, err := b.Create(interrupted, "shop", "s", func(string) { cancel() }); err == nil {
		t.Fatal("the snapshot was not interrupted")
	}
	taken := s3segments.NewShard(b.storeOf("shop"), 0)
	must(t, taken.PutOwner(t.Context(), taken.NewOwner("another", 2)))
	b.objects("shop", "snapshots/s/0000.rdb")
	if _, err := b.Create(t.Context(), "shop", "s", noProgress); err == nil || !strings.Contains(err.Error(), "belong to another etcd") {
		t.Errorf("the retry: %v", err)
	}
	b.wantObjects("snapshots/s/", true)
}
