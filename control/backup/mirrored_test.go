package backup_test

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestMirroredListsOnlyCopiesOfScheduledSnapshots(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	must(t, b.initialize("shop"))
	copied := func(s reconcile.Snapshot) reconcile.Snapshot {
		store, key := b.storeOf("shop"), "snapshots/"+s.Name+"/manifest.json"
		manifest, err := store.Get(ctx, key)
		must(t, err)
		must(t, store.Put(ctx, key, manifest, s3segments.PutOptions{Metadata: map[string]string{"mirrored": "true"}}))
		return s
	}
	name := func(cluster string, n int64) string { return spec.AutomaticSnapshotName(cluster, time.Unix(n, 0)) }
	scheduled := copied(b.resource(name("shop", 1)))
	others := []reconcile.Snapshot{
		b.resource(name("shop", 2)), copied(b.legacyResource(name("shop", 3))), copied(b.resource(name("shop-2", 4))), copied(b.resource("manual")),
	}
	found, err := b.Mirrored(ctx, "shop")
	if err != nil || len(found) != 1 || found[0].Name != scheduled.Name {
		t.Fatalf("%+v, %v", found, err)
	}
	must(t, b.For(found...).Remove(ctx, "shop", scheduled.Name))
	b.wantIntact(false, scheduled)
	b.wantIntact(true, others...)
}
