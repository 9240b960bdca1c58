package node

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"unsafe"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// verifiedShard is a simulated shard with a key of each type in a snapshot, and later entries.
type verifiedShard struct {
	simulated
	primary  *Node
	replicas []*Node
}

var keysOfEachType = []string{"hash", "json", "list", "set", "stream", "string", "zset"}

func withVerifiedShard(t *testing.T, replicas int, masterKeys []string, test func(*verifiedShard)) {
	simulate(t, func(t *testing.T, sim simulated) {
		configure := func(c *Config) { c.EncryptionKeys, c.EnableDebugCommand = masterKeys, "yes" }
		s := &verifiedShard{simulated: sim, primary: sim.start(configure)}
		for i := range replicas {
			cfg := s.config(fmt.Sprint("n", i+2))
			configure(&cfg)
			s.replicas = append(s.replicas, runNode(t, cfg))
			waitRole(t, s.replicas[i], RoleReplica)
		}
		s.write("SET string value", "HSET hash f value", "SADD set value", "ZADD zset 1 value", "RPUSH list value", "XADD stream 1-1 f value",
			`JSON.SET json $ '["value"]'`, "FT.CREATE index PREFIX 1 doc: SCHEMA f TEXT", "FT.ALIASADD alias index",
			`FUNCTION LOAD "#!lua name=library\nredis.register_function('f', function() return 1 end)"`)
		_, err := s.repo().Create(t.Context(), snapshot.CreateOptions{Name: "base", Shards: []snapshot.Source{s.source()}})
		s.must(err)
		s.write("SET name 1", "FT.ALTER index SCHEMA ADD g TAG")
		s.expect(verdict.Equal, "")
		test(s)
	})
}

func (s *verifiedShard) must(err error) {
	if s.t.Helper(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *verifiedShard) repo() *snapshot.Repo {
	return snapshot.Open(s.primary.store, "c", snapshot.Options{Keys: s.primary.encryption.keys})
}

func (s *verifiedShard) source() snapshot.Source {
	return snapshot.Source{Slots: "0-16383", Head: s.primary.shard}
}

// write returns once the replicas have applied the commands.
func (s *verifiedShard) write(commands ...string) {
	s.t.Helper()
	for _, c := range commands {
		if reply := s.ask(s.primary, c); reply == "" || reply[0] == '-' {
			s.t.Fatalf("%s: %q", c, reply)
		}
	}
	for _, n := range s.replicas {
		awaitTrue(s.t, "a replica to catch up", func() bool { return n.committedSeq() >= s.primary.committedSeq() })
	}
}

// verify requests a round, and returns the first record that answers it.
func (s *verifiedShard) verify() (found verdict.Record) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Minute)
	defer cancel()
	request, err := s.primary.shard.RequestVerification(ctx)
	s.must(err)
	err = verdict.Watch(ctx, s.primary.shard, func(r verdict.Record) {
		if r.Served >= request && found.Served == 0 {
			found = r
			cancel()
		}
	})
	if found.Served == 0 {
		s.t.Fatalf("no round has finished: %v", err)
	}
	return found
}

// expect verifies the shard, and checks the outcome, the nodes that are blamed and the names that differ.
func (s *verifiedShard) expect(outcome verdict.Outcome, nodes string, names ...string) *verdict.Verdict {
	s.t.Helper()
	r := s.verify()
	if r.Void != "" || r.Unconfirmed > 0 || len(r.Last.Nodes) != 1+len(s.replicas) {
		s.t.Fatalf("%+v, %+v", r, r.Last)
	}
	var blamed, got []string
	for _, n := range r.Last.Nodes {
		if n.Differs {
			blamed = append(blamed, n.ID)
		}
	}
	var named verdict.Named
	if r.Last.Differs() {
		s.must(r.Last.Keys.Open(s.t.Context(), s.primary.encryption.ring, &named))
	}
	for _, k := range named.Keys {
		got = append(got, string(k.Name))
	}
	if r.Last.Outcome != outcome || strings.Join(blamed, " ") != nodes || !slices.Equal(got, names) || named.More {
		s.t.Fatalf("got %s of %v in %q (more: %v), want %s of %s in %q", r.Last.Outcome, blamed, got, named.More, outcome, nodes, names)
	}
	return r.Last
}

func changeUnlogged(n *Node, change func(*keyspace.Keyspace)) {
	n.engine.Lock()
	defer n.engine.Unlock()
	change(n.engine.Keyspace())
}

// flipValueBits flips one bit in the memory of each value. A second call undoes that.
func flipValueBits(n *Node, keys ...string) {
	flip := func(b []byte) bool { b[0] ^= 1; return true }
	changeUnlogged(n, func(ks *keyspace.Keyspace) {
		for _, key := range keys {
			ref, _ := ks.DB(0).Lookup([]byte(key))
			switch o := ref.Object().(type) {
			case nil:
				flip(ref.Str())
			case *keyspace.Hash:
				o.Each(func(_, value []byte) bool { return flip(value) })
			case *keyspace.Set:
				o.Each(flip)
			case *keyspace.ZSet:
				o.Each(func(member []byte, _ float64) bool { return flip(member) })
			case *keyspace.List:
				it := o.Iterate(true)
				element, _ := it.Next()
				flip(element)
			case *keyspace.Stream:
				o.Range(keyspace.StreamID{}, keyspace.MaxStreamID, func(e *keyspace.StreamEntry) bool {
					e.Each(func(_, value []byte) { flip(value) })
					return true
				})
			case *keyspace.JSON:
				text, _ := o.Root().Index(0)
				flip(unsafe.Slice(unsafe.StringData(text.Str()), 1))
			}
		}
	})
}

func TestVerificationBlamesTheNodeWithAFlippedBit(t *testing.T) {
	withVerifiedShard(t, 2, nil, func(s *verifiedShard) {
		flipValueBits(s.primary, keysOfEachType...)
		s.expect(verdict.PrimaryDiffers, "n1", keysOfEachType...)
		flipValueBits(s.primary, keysOfEachType...)

		var name []byte
		changeUnlogged(s.primary, func(ks *keyspace.Keyspace) {
			ref, _ := ks.DB(0).Lookup([]byte("name"))
			name = ref.Key()
			name[0] ^= 2
		})
		s.expect(verdict.PrimaryDiffers, "n1", "lame", "name")
		changeUnlogged(s.primary, func(*keyspace.Keyspace) { name[0] ^= 2 })
		s.expect(verdict.Equal, "")

		flipValueBits(s.replicas[1], keysOfEachType...)
		changeUnlogged(s.replicas[1], func(ks *keyspace.Keyspace) {
			ks.Libraries().Delete("library")
			ks.Indexes().Delete("index")
		})
		s.expect(verdict.ReplicaDiffers, "n3", append([]string{"alias", "index", "library"}, keysOfEachType...)...)
	})
}

// spoilTree changes a score in the tree of a large sorted set, and not in its table.
func spoilTree(n *Node, key string) {
	changeUnlogged(n, func(ks *keyspace.Keyspace) {
		ref, _ := ks.DB(0).Lookup([]byte(key))
		v := reflect.ValueOf(ref.ZSet())
		for _, field := range []string{"large", "tree", "root", "scores"} {
			v = reflect.Indirect(v).FieldByName(field)
		}
		*(*float64)(v.Addr().UnsafePointer()) -= 0.5
	})
}

func TestVerificationChecksSecondaryStructures(t *testing.T) {
	withVerifiedShard(t, 1, nil, func(s *verifiedShard) {
		s.write("ZADD zset 2 "+strings.Repeat("long", 100), "HSET doc:1 f words")
		spoilTree(s.replicas[0], "zset")
		if v := s.expect(verdict.ReplicaDiffers, "n2", "zset"); !strings.Contains(v.Summary(), "n2 is inconsistent") {
			s.t.Error(v.Summary())
		}
		awaitTrue(s.t, "the repair", func() bool { r := s.primary.verifier.Record(); return r.Differences > 0 && !r.Last.Differs() })

		// The index keeps a value that the key has had only for a moment.
		flipValueBits(s.primary, "doc:1")
		s.write("PEXPIRE doc:1 100000000")
		flipValueBits(s.primary, "doc:1")
		if v := s.expect(verdict.PrimaryDiffers, "n1", "doc:1"); strings.Contains(v.Advice("", 0), "--keep primary") {
			s.t.Error(v.Advice("", 0))
		}
	})
}

func TestNodesKnowTheirLargeEntries(t *testing.T) {
	withVerifiedShard(t, 1, nil, func(s *verifiedShard) {
		const size = 2 << 20
		s.write(fmt.Sprintf(`EVAL "return redis.call('SET', 'large', string.rep('x', %d))" 0`, size))
		seq := s.primary.committedSeq()
		s.expect(verdict.Equal, "")
		awaitTrue(s.t, "a segment", func() bool { return s.primary.sealedUpTo() >= seq })
		loaded := runNode(s.t, s.config("n3"))
		waitRole(s.t, loaded, RoleReplica)
		for _, n := range []*Node{s.primary, s.replicas[0], loaded} {
			if with, after := n.entrySizes.LargestAfter(seq-1), n.entrySizes.LargestAfter(n.committedSeq()); with < size || after != 0 {
				s.t.Errorf("%s: %d bytes up to the entry, %d after it", n.cfg.NodeID, with, after)
			}
		}
	})
}

// After a failover, the only true copy is a replica's, which must not be reloaded.
func TestVerificationFindsADroppedEffect(t *testing.T) {
	withVerifiedShard(t, 1, nil, func(s *verifiedShard) {
		changeUnlogged(s.primary, func(ks *keyspace.Keyspace) { ks.DB(3).SetString([]byte("dropped"), nil) })
		s.expect(verdict.PrimaryDiffers, "n1", "dropped")
		s.must(s.primary.shard.RequestHandover(s.t.Context(), etcdfence.Handover{To: "n2"}))
		s.primary, s.replicas[0] = s.replicas[0], s.primary
		waitRole(s.t, s.primary, RolePrimary)
		s.expect(verdict.Undecided, "n1", "dropped")
		s.expect(verdict.Undecided, "n1", "dropped") // and it stays so
	})
}

func TestVerificationBlamesALogThatCannotBeReplayed(t *testing.T) {
	withVerifiedShard(t, 1, nil, func(s *verifiedShard) {
		for _, n := range []*Node{s.primary, s.replicas[0]} {
			changeUnlogged(n, func(ks *keyspace.Keyspace) { ks.DB(0).Delete([]byte("string")) })
		}
		s.write("LPUSH string x")
		if v := s.expect(verdict.StorageDiffers, ""); !v.Storage.Unreplayable {
			s.t.Errorf("%+v", v.Storage)
		}
		awaitTrue(s.t, "the repair", func() bool { r := s.primary.verifier.Record(); return r.Differences > 0 && !r.Last.Differs() })
	})
}

// A wrong merge gives a snapshot that matches its own manifest.
func TestVerificationBlamesAWrongSnapshot(t *testing.T) {
	withVerifiedShard(t, 1, nil, func(s *verifiedShard) {
		flipValueBits(s.replicas[0], "hash")
		_, err := s.repo().CreateFromNode(s.t.Context(), snapshot.NodeOptions{
			Name: "wrong", Shard: s.source(),
			Read: func(_ context.Context, w io.Writer) (snapshot.Shard, error) { return s.replicas[0].admin.DumpTo(w) },
		})
		s.must(err)
		flipValueBits(s.replicas[0], "hash")
		if v := s.expect(verdict.StorageDiffers, "", "hash"); v.Storage.Snapshot != "wrong" {
			s.t.Errorf("%+v", v.Storage)
		}
	})
}

func TestVerificationOfAnEncryptedShardWithoutReplicas(t *testing.T) {
	withVerifiedShard(t, 0, []string{keytest.File(t)}, func(s *verifiedShard) {
		flipValueBits(s.primary, "zset")
		s.expect(verdict.Undecided, "n1", "zset")
		stored, err := s.primary.shard.Verification(s.t.Context())
		if s.must(err); bytes.Contains(stored.Record, []byte(`"plain"`)) {
			s.t.Errorf("etcd has the names in plain text: %s", stored.Record)
		}
		defer s.world.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse})()
		if r := s.verify(); !strings.HasPrefix(r.Void, "storage") || !r.Last.Differs() {
			s.t.Errorf("a round without storage must be void, and keep the alarm: %+v", r)
		}
	})
}

func TestVerificationPublishesOnlyConfirmedDifferences(t *testing.T) {
	withVerifiedShard(t, 1, nil, func(s *verifiedShard) {
		flipValueBits(s.primary, "string")
		ctx, cancel := context.WithCancel(s.t.Context())
		var watching sync.WaitGroup
		defer watching.Wait()
		defer cancel()
		watching.Go(func() {
			_ = s.primary.shard.WatchVerification(ctx, func(v etcdfence.Verification) {
				if verdict.Reports(v)["n1"].Stage == verdict.Done && ctx.Err() == nil {
					flipValueBits(s.primary, "string")
					cancel()
				}
			})
		})
		if r := s.verify(); r.Unconfirmed != 1 || r.Differences != 0 || r.Void != "" {
			s.t.Errorf("%+v", r)
		}
	})
}

// Entries have several units here, so the primary must end the agreed one where its checksum begins.
func TestVerificationUnderWritesRaisesNoAlarm(t *testing.T) {
	withVerifiedShard(t, 2, nil, func(s *verifiedShard) {
		ctx, cancel := context.WithCancel(s.t.Context())
		var writing sync.WaitGroup
		defer writing.Wait()
		defer cancel()
		c := talk(s.t, s.primary)
		writing.Go(func() {
			for ctx.Err() == nil {
				c.Send("INCR a\r\nSWAPDB 1 2\r\nINCR b")
				for range 3 {
					c.Line()
				}
			}
		})
		for range 5 {
			s.expect(verdict.Equal, "")
		}
	})
}

func TestVerificationRunsByDefaultAndLogsNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		n := s.start(nil)
		s.ask(n, "SET k v")
		tail := n.committedSeq()
		for _, want := range []uint64{0, 1, 1} {
			time.Sleep(6 * time.Minute)
			if r := n.verifier.Record(); r.Rounds != want || r.Last.Differs() || n.committedSeq() != tail {
				t.Fatalf("want %d rounds and %d entries, got %+v and %d", want, tail, r, n.committedSeq())
			}
		}
		if got := n.verifier.Record().Interval; got != 24*time.Hour {
			t.Errorf("rounds are %v apart, want a day", got)
		}
	})
}
