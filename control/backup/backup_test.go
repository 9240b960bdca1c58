package backup_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/backup"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// leaderKey is what the elected control plane has.
const leaderKey = "/redoubt-control/leader/test"

// bench is a worker with a real etcd and a real S3.
type bench struct {
	t      *testing.T
	etcd   *stores.Etcd
	s3     *stores.S3
	cli    *clientv3.Client
	args   []string
	target cluster.Target

	config backup.Config
	*backup.Worker
}

func newBench(t *testing.T) *bench {
	b := &bench{t: t, etcd: stores.StartEtcd(t, 1, stores.EtcdOptions{}), s3: stores.StartVersityGW(t)}
	b.cli = b.etcd.Client(t)
	put, err := b.cli.Put(t.Context(), leaderKey, "")
	if err != nil {
		t.Fatal(err)
	}
	b.target = cluster.NewTarget(t, testenv.Redoubt(t), "shop", b.etcd.Endpoints(), b.s3, cluster.NoEncryption)
	b.args = b.target.StoreFlags()
	b.config = backup.Config{
		Program: testenv.Redoubt(t), Args: b.args, Env: b.s3.Env(), Etcd: b.cli, TempDir: t.TempDir(),
		Store: s3segments.Config{
			URL: b.s3.URL("redoubt"), Endpoint: b.s3.Endpoint, Region: b.s3.Region, PathStyle: true,
			AccessKey: b.s3.AccessKey, SecretKey: b.s3.SecretKey,
		},
		Fence: reconcile.Fence{Key: leaderKey, CreateRevision: put.Header.Revision},
	}
	b.Worker = backup.New(b.config)
	return b
}

// node runs a node of a cluster until the test ends or it is stopped.
func (b *bench) node(name string, args ...string) (*testenv.Process, *redis.Client) {
	b.t.Helper()
	return b.awaitWrite(b.target.Named(name).NewNode(b.t, cluster.NodeOptions{ID: "n1", Flags: args}).Start(), "begun", "1")
}

// awaitWrite sets a key as soon as a node accepts it.
func (b *bench) awaitWrite(n *cluster.Node, key, value string) (*testenv.Process, *redis.Client) {
	b.t.Helper()
	db := b.target.Dial(n.Addr)
	b.t.Cleanup(func() { _ = db.Close() })
	must(b.t, n.Ready(testenv.Patience, func(ctx context.Context) error { return db.Set(ctx, key, value, 0).Err() }))
	return n.Process, db
}

func (b *bench) initialize(cluster string, files ...string) error {
	return b.Initialize(b.t.Context(), cluster, 0, files, func(string) {})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestLifeOfData: begin a cluster, snapshot it, begin another one with that, delete the
// first but for the snapshot, begin again under its name with the snapshot.
func TestLifeOfData(t *testing.T) {
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	quiet := func(string) {}
	must(t, b.initialize("shop"))
	must(t, b.initialize("shop")) // may be repeated
	node, db := b.node("shop")
	must(t, db.Set(ctx, "k", "v", 0).Err())
	node.Terminate(testenv.Patience)

	made, err := b.Create(ctx, "shop", "first", quiet)
	must(t, err)
	again, err := b.Create(ctx, "shop", "first", quiet)
	must(t, err)
	if made.Keys != 2 || len(made.URIs) != 1 || made.Size == 0 || again.URIs[0] != made.URIs[0] {
		t.Fatalf("made %+v, then %+v", made, again)
	}
	_, err = b.Create(ctx, "shop", "second", quiet)
	must(t, err)
	l, err := b.Log(ctx, "shop")
	must(t, err)
	if !l.Known || l.SnapshotSize == 0 {
		t.Errorf("log %+v", l)
	}

	must(t, b.initialize("copy", made.URIs...))
	must(t, b.initialize("copy", made.URIs...))
	_, copied := b.node("copy")
	if got := copied.Get(ctx, "k").Val(); got != "v" {
		t.Errorf("the copy has %q", got)
	}

	if err := b.initialize("shop2"); err != nil {
		t.Fatal(err)
	}
	const promotedTargets = "/redoubt/shop/export"
	_, err = b.cli.Put(ctx, promotedTargets, "{}")
	must(t, err)
	for range 2 { // the second finds all moved
		moved, err := b.Purge(ctx, "shop", []string{"first"}, quiet)
		must(t, err)
		if len(moved["first"]) != 1 || !strings.Contains(moved["first"][0], "/_deleted/shop/") {
			t.Fatalf("moved %v", moved)
		}
		made.URIs = moved["first"]
	}
	left, err := b.cli.Get(ctx, "/redoubt/shop/", clientv3.WithPrefix())
	must(t, err)
	if left.Count != 1 || string(left.Kvs[0].Key) != promotedTargets {
		t.Errorf("etcd has %v, want only the record of an export's targets", left.Kvs)
	}
	must(t, b.initialize("shop", made.URIs...))
	_, db = b.node("shop")
	if got := db.Get(ctx, "k").Val(); got != "v" {
		t.Errorf("begun again with the snapshot, it has %q", got)
	}
	must(t, b.Remove(ctx, "shop", "first"))
	must(t, b.Remove(ctx, "shop", "first"))
	if err := b.initialize("late", made.URIs...); !errors.Is(err, reconcile.ErrPermanent) {
		t.Errorf("begin with a snapshot that is removed: %v", err)
	}
}

// TestWhatCannotBegin says so for good.
func TestWhatCannotBegin(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	c := b.config.Store
	c.URL = "s3://" + b.s3.Bucket
	bucket, err := s3segments.OpenStore(t.Context(), c)
	must(t, err)
	defer bucket.Close()
	must(t, bucket.Put(t.Context(), "bad.rdb", []byte("REDIS0010 and nothing more"), s3segments.PutOptions{}))
	for _, uri := range []string{"s3://" + b.s3.Bucket + "/bad.rdb", "s3://" + b.s3.Bucket + "/absent.rdb", "file:///x.rdb"} {
		if err := b.initialize("shop", uri); !errors.Is(err, reconcile.ErrPermanent) {
			t.Errorf("%s: %v", uri, err)
		}
	}
	// Objects of an earlier cluster must not be taken for this one's.
	must(t, b.initialize("old"))
	_, db := b.node("old")
	must(t, db.Set(t.Context(), "k", "v", 0).Err())
	_, err = b.Create(t.Context(), "old", "s", func(string) {})
	must(t, err)
	_, err = b.cli.Delete(t.Context(), "/redoubt/old/", clientv3.WithPrefix())
	must(t, err)
	if err := b.initialize("old"); !errors.Is(err, reconcile.ErrPermanent) {
		t.Errorf("begun on another cluster's objects: %v", err)
	}
}

// TestManyDatabases: snapshots are made of all databases that nodes have, and begin only clusters
// whose nodes will have them.
func TestManyDatabases(t *testing.T) {
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	quiet := func(string) {}
	must(t, b.initialize("shop"))
	node, db := b.node("shop", "--databases", "32")
	one := db.Conn()
	defer one.Close()
	must(t, one.Select(ctx, 20).Err())
	must(t, one.Set(ctx, "k", "v", 0).Err())
	node.Terminate(testenv.Patience)
	made, err := b.Create(ctx, "shop", "first", quiet)
	must(t, err)
	if made.Keys != 2 {
		t.Errorf("made %+v", made)
	}
	if err := b.initialize("few", made.URIs...); !errors.Is(err, reconcile.ErrPermanent) || !strings.Contains(err.Error(), "database 20") {
		t.Errorf("begin 16 databases with 21: %v", err)
	}
	_, err = b.cli.Put(ctx, "/redoubt/many/parameters/databases", `{"value":"32"}`)
	must(t, err)
	must(t, b.initialize("many", made.URIs...))
	_, db = b.node("many", "--databases", "32")
	copied := db.Conn()
	defer copied.Close()
	must(t, copied.Select(ctx, 20).Err())
	if got := copied.Get(ctx, "k").Val(); got != "v" {
		t.Errorf("the copy has %q", got)
	}
}

// TestWhatCannotBeSaved says so for good: a snapshot that was given up half-way has the name.
func TestWhatCannotBeSaved(t *testing.T) {
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	must(t, b.initialize("shop"))
	node, _ := b.node("shop")
	node.Terminate(testenv.Patience)
	c := b.config.Store
	c.Cluster = "shop"
	objects, err := s3segments.OpenStore(ctx, c)
	must(t, err)
	defer objects.Close()
	must(t, objects.Put(ctx, "snapshots/half/0000.rdb", []byte("half"), s3segments.PutOptions{}))
	if _, err := b.Create(ctx, "shop", "half", func(string) {}); !errors.Is(err, reconcile.ErrPermanent) || !strings.Contains(err.Error(), "was abandoned") {
		t.Errorf("made over the rest of another one: %v", err)
	}
}
