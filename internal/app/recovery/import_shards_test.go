package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/test/sim/world"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/rdb"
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
	t      *testing.T
	repo   *snapshot.Repo
	fences Fences
}

func openCluster(t *testing.T, w *world.World, name string) newCluster {
	p := w.Process(name, name)
	return newCluster{t, snapshot.Open(p.Store, name, snapshot.Options{}), func(n int) *etcdfence.Shard { return etcdfence.Open(p.Etcd, name, n, etcdfence.Options{}) }}
}

func (c newCluster) load(shard int) *keyspace.Keyspace {
	c.t.Helper()
	l, err := c.repo.Load(c.t.Context(), shard, snapshot.LoadOptions{Head: c.fences(shard)})
	if err != nil {
		c.t.Fatal(err)
	}
	return l.Keyspace
}

// keysDigest checks that each shard has the library and only keys of its slots, and returns the digest of all keys.
func (c newCluster) keysDigest(shards int) (sum keyspace.Digest) {
	c.t.Helper()
	top, err := c.fences(0).Topology(c.t.Context())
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
	synctest.Test(t, func(t *testing.T) {
		w := world.New(t, 1)
		run := func(name string, o snapshot.ImportOptions) (c newCluster, in *snapshot.Imported) {
			c, o.Name, o.Slots = openCluster(t, w, name), "seed", "0-16383"
			var err error
			if o.Shards > 1 {
				in, err = ImportShards(t.Context(), c.repo, c.fences, o)
			} else {
				in, err = Import(t.Context(), c.repo, c.fences(0), o)
			}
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
			c, _ := run(fmt.Sprint("copy", shards), snapshot.ImportOptions{From: &snapshot.Origin{Repo: last.repo, Snapshot: "seed"}, Shards: shards})
			if c.keysDigest(shards) != want {
				t.Errorf("a copy in %d shards has other data", shards)
			}
		}
		logs := snapshot.Cluster{Cut: last.fences(0).Cut, Head: func(n int) snapshot.Head { return last.fences(n) }}
		if _, err := last.repo.CreateCut(t.Context(), logs, snapshot.CreateOptions{Name: "cut"}); err != nil {
			t.Fatal(err)
		}
		for _, shards := range []int{1, 3} {
			c, _ := run(fmt.Sprint("cut", shards), snapshot.ImportOptions{From: &snapshot.Origin{Repo: last.repo, Snapshot: "cut"}, Shards: shards})
			if c.keysDigest(shards) != want {
				t.Errorf("a cut in %d shards has other data", shards)
			}
		}
		for _, c := range []newCluster{reference, last} {
			if _, err := ImportShards(t.Context(), c.repo, c.fences, snapshot.ImportOptions{Files: files, Shards: 5}); !errors.Is(err, ErrKnown) {
				t.Errorf("an import into an existing cluster: %v", err)
			}
		}
	})
}

func TestConflictingFilesLeaveTheClusterNew(t *testing.T) {
	t.Parallel()
	first := appendOnlyDir(t, loadLibrary, "SET bar 1", "SET foo 1")
	synctest.Test(t, func(t *testing.T) {
		c := openCluster(t, world.New(t, 1), "c")
		o := snapshot.ImportOptions{Name: "seed", Shards: 2}
		for _, conflict := range []string{"SET foo 2", loadLibrary + "--other"} { // foo is in the last shard
			o.Files = []string{first, appendOnlyDir(t, conflict)}
			if _, err := ImportShards(t.Context(), c.repo, c.fences, o); !errors.Is(err, rdb.ErrDuplicate) {
				t.Errorf("%q: %v", conflict, err)
			}
		}
		o.Files = o.Files[:1]
		if _, err := ImportShards(t.Context(), c.repo, c.fences, o); err != nil {
			t.Fatal(err)
		}
		c.keysDigest(2)
	})
}

// The import is interrupted before each of its steps in etcd in turn.
func TestInterruptedImportLeavesNoEmptyShard(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	o := snapshot.ImportOptions{Name: "seed", Shards: 3, Files: []string{appendOnlyDir(t, loadLibrary, "SET a 1", "SET b 1", "SET c 1")}}
	synctest.Test(t, func(t *testing.T) {
		w, resumed := world.New(t, 1), 0
		for step := 1; ; step++ {
			c := openCluster(t, w, fmt.Sprint("c", step))
			ctx, cancel := context.WithCancel(t.Context())
			calls := 0
			_, err := ImportShards(ctx, c.repo, func(n int) *etcdfence.Shard {
				if calls++; calls == step {
					cancel()
				}
				return c.fences(n)
			}, o)
			cancel()
			if err == nil {
				break
			}
			top, err := c.fences(0).Topology(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			stored := 0
			for n := range o.Shards {
				if left, _ := c.repo.DataLeft(t.Context(), n); left != "" { // which stops a node from beginning an empty log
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
				if _, err := ImportShards(t.Context(), c.repo, c.fences, other); err == nil || !strings.Contains(err.Error(), "finish it with --shards 3") {
					t.Errorf("step %d, another number of shards: %v", step, err)
				}
			}
			if stored > 0 && top == nil {
				if _, err := Shard(t.Context(), c.repo, c.fences(0), 0, Options{}); err == nil || !strings.Contains(err.Error(), "again to finish it") {
					t.Errorf("step %d, recover: %v", step, err)
				}
			}
			if _, err := ImportShards(t.Context(), c.repo, c.fences, o); err != nil {
				t.Fatalf("step %d: %v", step, err)
			}
			c.keysDigest(o.Shards)
			for n := range o.Shards {
				if keys := c.load(n).Len(); keys != 1 {
					t.Errorf("step %d: shard %d has %d keys", step, n, keys)
				}
			}
		}
		if resumed <= o.Shards {
			t.Errorf("only %d interruptions came after the snapshot", resumed)
		}
	})
}
