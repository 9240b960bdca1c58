package backup_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/backup"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func noProgress(string) {}

// shardNode runs the node of a shard, and sets a key there.
func (b *bench) shardNode(shard int, key, masterKey string) (*testenv.Process, *redis.Client) {
	b.t.Helper()
	return b.awaitWrite(b.target.NewNode(b.t, cluster.NodeOptions{
		ID: fmt.Sprint("n", shard), Sharded: true, Shard: shard, Flags: []string{"--segment-age", "200ms", "--encryption-key", masterKey},
	}).Start(), key, "v")
}

func (b *bench) storeOf(cluster string) *s3segments.Store {
	c := b.config.Store
	c.Cluster = cluster
	store, err := s3segments.OpenStore(b.t.Context(), c)
	must(b.t, err)
	b.t.Cleanup(store.Close)
	return store
}

func (b *bench) wantObjects(prefix string, want bool) {
	b.t.Helper()
	var keys []string
	must(b.t, b.storeOf("shop").List(b.t.Context(), prefix, func(o s3segments.ObjectInfo) error { keys = append(keys, o.Key); return nil }))
	if len(keys) > 0 != want {
		b.t.Errorf("the objects under %q are %v", prefix, keys)
	}
}

func (b *bench) wantSnapshot(cluster, name string, files, keys int) spec.SnapshotStatus {
	b.t.Helper()
	made, err := b.Create(b.t.Context(), cluster, name, noProgress)
	if must(b.t, err); len(made.URIs) != files || made.Keys != keys {
		b.t.Fatalf("%s has the snapshot %+v, want %d files and %d keys", cluster, made, files, keys)
	}
	return made
}

// An encrypted cluster over two etcds is created, copied in every way, loses shard 0 to resharding, and is deleted.
func TestLifeOfAShardedCluster(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	b, ctx, key := newBench(t), t.Context(), keytest.File(t)
	second := stores.StartEtcd(t, 1, stores.EtcdOptions{})
	must(t, etcdset.Register(ctx, b.cli, "second", second.Endpoints()))
	encryption := reconcile.Encryption{Keys: []string{key}, Snapshots: true}
	b.Worker = b.Encrypted(encryption).(*backup.Worker)
	b.SetGrace(time.Nanosecond)
	shop := etcdfence.OpenCluster(b.cli, "shop", etcdfence.Options{})

	must(t, b.InitializeCluster(ctx, "shop", 2, nil, noProgress))
	must(t, b.InitializeCluster(ctx, "shop", 3, nil, noProgress)) // the first number stands
	if p, err := shop.Placement(ctx); err != nil || p.Etcd(1) != "second" {
		t.Fatalf("placement %v, %v", p, err)
	}
	n0, db0 := b.shardNode(0, "bar", key)
	n1, db1 := b.shardNode(1, "foo", key)
	loadLibrary := func(db *redis.Client, version int) {
		must(t, db.FunctionLoadReplace(ctx, fmt.Sprintf("#!lua name=l\nredis.register_function('f', function() return %d end)", version)).Err())
	}
	loadLibrary(db0, 0)
	loadLibrary(db1, 1)
	made, early := b.wantSnapshot("shop", "first", 2, 2), time.Now()

	must(t, b.storeOf("copy3").Put(ctx, "snapshots/restored/0001.rdb", []byte("of a killed import"), s3segments.PutOptions{}))
	for _, shards := range []int{1, 3} {
		for range 2 {
			must(t, b.InitializeCluster(ctx, fmt.Sprint("copy", shards), shards, made.URIs, noProgress))
		}
		b.wantSnapshot(fmt.Sprint("copy", shards), "s", shards, 2)
	}

	some := made.URIs[:1]
	if refused, err := backup.NewReader(b.config).CheckComplete(ctx, some); err != nil || len(refused) != 1 || !strings.Contains(refused[0].Message, made.URIs[1]) {
		t.Errorf("the check of one of two files: %v, %v", refused, err)
	}
	if err := b.InitializeCluster(ctx, "part", 1, some, noProgress); !errors.Is(err, reconcile.ErrPermanent) || !strings.Contains(err.Error(), "allow_incomplete") {
		t.Errorf("the import of one of two files: %v", err)
	}
	must(t, b.AllowingIncomplete().Initialize(ctx, "part", 0, some, noProgress))
	b.wantSnapshot("part", "s", 1, 1)

	must(t, db1.Set(ctx, "{foo}later", "v", 0).Err())
	loadLibrary(db0, 1) // a shard keeps its last slots while its version of a library would be lost
	must(t, shop.RequestMove(ctx, etcdfence.MoveRequest{ID: "m", Slots: slot.SetOf(slot.Split(2)[0]), Source: 0, Target: 1}))
	b.wantSnapshotKeysDuringMove(shop)
	always := func(reconcile.Log, time.Duration) bool { return true }
	must(t, b.Maintain(ctx, "shop", always, noProgress))
	b.wantObjects("snapshots/automatic-0000-", true)
	covered := map[int]uint64{}
	must(t, b.Maintain(ctx, "shop", func(l reconcile.Log, _ time.Duration) bool { covered[l.Shard] = l.SnapshotSeq; return false }, noProgress))
	if covered[0] == 0 || covered[1] == 0 {
		t.Errorf("the shards' snapshots end at %v", covered)
	}
	_, err := shop.UpdateTopology(ctx, func(t *etcdfence.Topology) error { t.Shard(0).State = etcdfence.Removed; return nil })
	must(t, err)
	n0.Kill()

	must(t, b.Maintain(ctx, "shop", always, noProgress)) // the retention still needs shard 0
	reader, restore := backup.NewReader(b.config), &spec.Cluster{RestoreFrom: "shop", RestoreAt: early.Format(time.RFC3339Nano)}
	must(t, reader.CheckMoment(ctx, restore))
	must(t, b.InitializeClusterFrom(ctx, "early", 2, reconcile.Origin{Cluster: "shop", Encryption: encryption, At: early}, noProgress))
	b.wantSnapshot("early", "s", 2, 2)
	b.wantObjects("snapshots/restore.", false)
	if err := reader.CheckMoment(ctx, &spec.Cluster{RestoreFrom: "shop", RestoreAtSeq: 2}); err == nil || !strings.Contains(err.Error(), "use restore_at") {
		t.Errorf("an entry of a sharded cluster: %v", err)
	}

	_, err = b.cli.Put(ctx, "/redoubt/shop/parameters/"+spec.LogRetention, `{"value":"0"}`)
	must(t, err)
	must(t, b.Maintain(ctx, "shop", func(reconcile.Log, time.Duration) bool { return false }, noProgress))
	b.wantObjects("shards/0000/segments/", false)
	b.wantObjects("snapshots/automatic-0000-", false)
	if past, err := b.Past(ctx, "shop", 0); err != nil || !past.From.After(early) || !slices.Contains(past.Spare, "first") || reader.CheckMoment(ctx, restore) == nil {
		t.Errorf("without shard 0's log, the past is %+v, %v", past, err)
	}
	must(t, b.Collect(ctx, "shop"))
	must(t, b.Remove(ctx, "shop", "moving"))

	n1.Terminate(testenv.Patience)
	b.wantSnapshot("shop", "final", 1, 3)
	moved, err := b.Purge(ctx, "shop", []string{"first"}, noProgress)
	must(t, err)
	b.wantObjects("", false)
	if left, err := second.Client(t).Get(ctx, "/redoubt/shop/", clientv3.WithPrefix()); err != nil || left.Count > 0 || len(moved["first"]) != 2 {
		t.Errorf("moved %v, and the second etcd has %v, %v", moved, left, err)
	}
}

// wantSnapshotKeysDuringMove takes a snapshot, and waits for the end of the cluster's only move.
func (b *bench) wantSnapshotKeysDuringMove(shop *etcdfence.Cluster) {
	if made, err := b.Create(b.t.Context(), "shop", "moving", noProgress); err != nil || made.Keys != 3 {
		b.t.Fatalf("during the move: %+v, %v", made, err)
	}
	testenv.Eventually(b.t, testenv.Patience, "the move to end", func(ctx context.Context) error {
		moves, err := shop.Moves(ctx)
		if err == nil && moves[0].Phase != etcdfence.MoveDone {
			err = fmt.Errorf("%+v", moves)
		}
		return err
	})
}

func TestSnapshotIsRepeatedOverTheFilesOfAKilledChild(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	must(t, b.InitializeCluster(t.Context(), "shop", 2, nil, noProgress))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := b.Create(ctx, "shop", "s", func(string) {
		must(t, b.storeOf("shop").Put(ctx, "snapshots/s/0000.rdb", []byte("uploaded"), s3segments.PutOptions{}))
		cancel()
	})
	if err == nil {
		t.Fatal("the snapshot was not interrupted")
	}
	b.wantSnapshot("shop", "s", 2, 0)
}

func TestSnapshotFromBeforeShardingIsReplacedWhenRemoved(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	must(t, b.initialize("shop"))
	b.wantSnapshot("shop", "base", 1, 0)
	_, err := etcdfence.OpenCluster(b.cli, "shop", etcdfence.Options{}).UpdateTopology(ctx, func(*etcdfence.Topology) error { return nil })
	must(t, err)
	if past, err := b.Past(ctx, "shop", 0); err != nil || len(past.Spare) > 0 {
		t.Errorf("%+v, %v", past, err)
	}
	must(t, b.Remove(ctx, "shop", "base"))
	b.wantObjects("snapshots/automatic-0000-", true)
}
