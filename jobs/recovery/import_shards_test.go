package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

// appendOnlyDir writes commands as an appendonlydir. In a command, _ stands for a space.
func appendOnlyDir(t *testing.T, commands ...string) string {
	var b strings.Builder
	for _, c := range commands {
		words := strings.Split(c, " ")
		fmt.Fprintf(&b, "*%d\r\n", len(words))
		for _, w := range words {
			fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(w), strings.ReplaceAll(w, "_", " "))
		}
	}
	dir := t.TempDir()
	if err := errors.Join(
		os.WriteFile(filepath.Join(dir, "a.aof.1.incr.aof"), []byte(b.String()), 0o600),
		os.WriteFile(filepath.Join(dir, "a.aof.manifest"), []byte("file a.aof.1.incr.aof seq 1 type i\n"), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	return dir
}

// newCluster is a cluster in memory that has never run.
type newCluster struct {
	Cluster
	t *testing.T
}

func clusterOf(etcd *clientv3.Client, store *s3segments.Store, name string) Cluster {
	return Cluster{clusterlog.Open(etcd, store, nil, name, nil), snapshot.Open(store, name, snapshot.Options{})}
}

func openCluster(t *testing.T, w *world.World, name string) newCluster {
	p := w.Process(name, name)
	return newCluster{clusterOf(p.Etcd, p.Store, name), t}
}

func (c newCluster) load(shard int) *keyspace.Keyspace {
	c.t.Helper()
	l, err := c.Repo.Load(c.t.Context(), shard, snapshot.LoadOptions{Head: c.Shard(shard).Fence})
	if err != nil {
		c.t.Fatal(err)
	}
	return l.Keyspace
}

// keysDigest checks that each shard has the library and only keys of its slots, and returns the digest of all keys.
func (c newCluster) keysDigest(shards int) (sum keyspace.Digest) {
	c.t.Helper()
	top, err := c.Shard(0).Fence.Topology(c.t.Context())
	if err != nil || len(top.Members()) != shards {
		c.t.Fatalf("topology %+v, %v", top, err)
	}
	for n := range shards {
		ks, slots := c.load(n), top.Shard(n).Initial
		if own := ks.Ownership(); shards == 1 && own != nil || shards > 1 && (own.Owned() != slots || own.Under(snapshot.ImportEpoch) != own) {
			c.t.Errorf("shard %d of %d has the ownership %s", n, shards, own.Encode())
		}
		if ks.Libraries().Len() != 1 {
			c.t.Errorf("shard %d has %d libraries", n, ks.Libraries().Len())
		}
		for i := range ks.NumDBs() {
			ks.DB(i).Each(func(key []byte, _ keyspace.Ref) bool {
				if !slots.Has(slot.Of(key)) {
					c.t.Errorf("shard %d has the key %s", n, key)
				}
				return true
			})
		}
		ks.Libraries().Clear()
		sum = sum.Plus(ks.Digest())
	}
	return sum
}

const loadLibrary = "FUNCTION LOAD #!lua_name=a\n"

func TestImportKeepsAllDataInAnyNumberOfShards(t *testing.T) {
	t.Parallel()
	first := []string{
		loadLibrary, "SET gone v PXAT 1", "SET later v PXAT 4102444800000", "RPUSH list a b", "SADD set a", "ZADD zset 1 a",
		"HSET hash f v g w", "HPEXPIREAT hash 4102444800000 FIELDS 1 f", `JSON.SET doc $ {"a":[1]}`,
		"XADD stream 1-1 f v", "XGROUP CREATE stream g 0",
	}
	second := []string{"SELECT 9"}
	for i := range 1500 {
		second = append(second, fmt.Sprintf("SET k%d v", i), fmt.Sprintf("SET {one}%d v", i))
	}
	whole := appendOnlyDir(t, append(first, second...)...)
	files := []string{appendOnlyDir(t, first...), appendOnlyDir(t, append(second, loadLibrary)...)}
	bubble.Test(t, func(t *testing.T) {
		w := world.New(t, 1)
		run := func(name string, o snapshot.ImportOptions) (c newCluster, in *snapshot.Imported) {
			c, o.Name = openCluster(t, w, name), "seed"
			in, err := c.Import(t.Context(), o)
			if err != nil {
				t.Fatal(err)
			}
			return c, in
		}
		reference, _ := run("reference", snapshot.ImportOptions{Files: []string{whole}})
		want := reference.keysDigest(1)
		var last newCluster
		for _, shards := range []int{1, 5} {
			c, in := run(fmt.Sprint("files", shards), snapshot.ImportOptions{Files: files, Shards: shards})
			if c.keysDigest(shards) != want || in.Expired != 1 {
				t.Errorf("%d shards have other data, or %d expired keys", shards, in.Expired)
			}
			last = c
		}
		for _, shards := range []int{1, 2} {
			c, _ := run(fmt.Sprint("copy", shards), snapshot.ImportOptions{From: &snapshot.Origin{Repo: last.Repo, Snapshot: "seed"}, Shards: shards})
			if c.keysDigest(shards) != want {
				t.Errorf("a copy in %d shards has other data", shards)
			}
		}
		logs := last.Logs()
		if _, err := last.Repo.CreateCut(t.Context(), logs, snapshot.CreateOptions{Name: "cut"}); err != nil {
			t.Fatal(err)
		}
		for _, shards := range []int{1, 3} {
			c, _ := run(fmt.Sprint("cut", shards), snapshot.ImportOptions{From: &snapshot.Origin{Repo: last.Repo, Snapshot: "cut"}, Shards: shards})
			if c.keysDigest(shards) != want {
				t.Errorf("a cut in %d shards has other data", shards)
			}
		}
		for _, c := range []newCluster{reference, last} {
			if _, err := c.Import(t.Context(), snapshot.ImportOptions{Files: files, Shards: 5}); !errors.Is(err, ErrKnown) {
				t.Errorf("an import into an existing cluster: %v", err)
			}
		}
	})
}

func TestConflictingFilesLeaveTheClusterNew(t *testing.T) {
	t.Parallel()
	first := appendOnlyDir(t, loadLibrary, "SET bar 1", "SET foo 1")
	bubble.Test(t, func(t *testing.T) {
		c := openCluster(t, world.New(t, 1), "c")
		o := snapshot.ImportOptions{Name: "seed", Shards: 2}
		for _, conflict := range []string{"SET foo 2", loadLibrary + "--other"} { // foo is in the last shard
			o.Files = []string{first, appendOnlyDir(t, conflict)}
			if _, err := c.Import(t.Context(), o); !errors.Is(err, rdb.ErrDuplicate) {
				t.Errorf("%q: %v", conflict, err)
			}
		}
		o.Files = o.Files[:1]
		if _, err := c.Import(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		c.keysDigest(2)
	})
}

// hookedKV calls before ahead of each request.
type hookedKV struct {
	clientv3.KV
	before func()
}

func (h hookedKV) Do(ctx context.Context, op clientv3.Op) (clientv3.OpResponse, error) {
	h.before()
	return h.KV.Do(ctx, op)
}

// The import is interrupted before each of its requests to etcd in turn.
func TestInterruptedImportLeavesNoEmptyShard(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	for _, shards := range []int{1, 3} {
		t.Run(fmt.Sprint(shards), func(t *testing.T) { interruptImport(t, shards) })
	}
}

func interruptImport(t *testing.T, shards int) {
	o := snapshot.ImportOptions{Name: "seed", Shards: shards, Files: []string{appendOnlyDir(t, loadLibrary, "SET a 1", "SET b 1", "SET c 1")}}
	bubble.Test(t, func(t *testing.T) {
		w, resumed := world.New(t, 1), 0
		for step := 1; ; step++ {
			c := openCluster(t, w, fmt.Sprint("c", step))
			ctx, cancel := context.WithCancel(t.Context())
			calls := 0
			c.Etcd.KV = hookedKV{c.Etcd.KV, func() {
				if calls++; calls == step {
					cancel()
				}
			}}
			_, err := c.Import(ctx, o)
			cancel()
			if err == nil {
				break
			}
			top, err := c.Shard(0).Fence.Topology(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			stored := 0
			for n := range o.Shards {
				if left, _ := c.Repo.DataLeft(t.Context(), n); left != "" { // which stops a node from beginning an empty log
					stored++
				}
			}
			if stored != o.Shards && (stored > 0 || top != nil) {
				t.Fatalf("step %d: %d shards have data, with the topology %v", step, stored, top)
			}
			if stored > 0 {
				resumed++
				other := o
				other.Shards = 2
				if _, err := c.Import(t.Context(), other); err == nil || !strings.Contains(err.Error(), fmt.Sprint("finish it with --shards ", shards)) {
					t.Errorf("step %d, another number of shards: %v", step, err)
				}
			}
			if stored > 1 && top == nil {
				if _, err := c.Recover(t.Context(), clusterlog.Selection{}, Options{}); err == nil || !strings.Contains(err.Error(), "again to finish it") {
					t.Errorf("step %d, recover: %v", step, err)
				}
			}
			if _, err := c.Import(t.Context(), o); err != nil {
				t.Fatalf("step %d: %v", step, err)
			}
			c.keysDigest(o.Shards)
			for n := range o.Shards {
				if keys := c.load(n).Len(); keys != 3/shards {
					t.Errorf("step %d: shard %d has %d keys", step, n, keys)
				}
			}
		}
		if resumed <= o.Shards {
			t.Errorf("only %d interruptions came after the snapshot", resumed)
		}
	})
}

// A second import finishes while the first is reading its files. Its shards may even have sealed a segment.
func TestOvertakenImportRemovesItsSnapshot(t *testing.T) {
	t.Parallel()
	slow, fast := []string{appendOnlyDir(t, "SET bar slow")}, []string{appendOnlyDir(t, "SET bar fast")}
	bubble.Test(t, func(t *testing.T) {
		w := world.New(t, 1)
		for _, shards := range []int{1, 2} {
			for _, sealed := range []bool{false, true} {
				c := openCluster(t, w, fmt.Sprint("c", shards, "-", sealed))
				overtake := sync.OnceFunc(func() {
					in, err := c.Import(t.Context(), snapshot.ImportOptions{Name: "fast", Shards: shards, Files: fast})
					for n := 0; sealed && n < shards && err == nil; n++ {
						err = c.sealEntryAfter(n, in.Manifest.Shards[n].Position)
					}
					if err != nil {
						t.Fatal(err)
					}
				})
				_, err := c.Import(t.Context(), snapshot.ImportOptions{Name: "slow", Shards: shards, Files: slow, Progress: func(snapshot.Progress) { overtake() }})
				if !errors.Is(err, ErrKnown) {
					t.Errorf("%s: %v", c.Name, err)
				}
				if all, err := c.Repo.List(t.Context()); err != nil || len(all) != 1 || all[0].Name != "fast" {
					t.Errorf("%s has the snapshots %v, %v", c.Name, all, err)
				}
			}
		}
	})
}

// sealEntryAfter extends a shard's log by one sealed entry.
func (c newCluster) sealEntryAfter(n int, last snapshot.Position) error {
	ctx, fence, base := c.t.Context(), c.Shard(n).Fence, wal.Position(last)
	e := base.Next(wal.KindEpochOpened, last.Epoch+1, time.Now().UnixMilli(), []byte("n"))
	st, err := fence.State(ctx)
	return errors.Join(err,
		c.Repo.ShardObjects(n).Keep(ctx, base, func(fn func(*wal.Entry) error) error { return fn(e) }),
		fence.Rebuild(ctx, st, etcdfence.Sealed{Seq: e.Seq, Epoch: e.Epoch, Chain: e.Chain, EpochBase: e.Epoch}))
}
