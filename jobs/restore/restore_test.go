package restore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

func inShard(t *testing.T, test func(t *testing.T, s *shard)) {
	bubble.Test(t, func(t *testing.T) { test(t, startShard(t, 1, false)) })
}

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

// stopAt returns a context that ends when a restore is about to run a step.
func stopAt(t *testing.T, step int64) (context.Context, Progress) {
	ctx, cancel := context.WithCancel(t.Context())
	return ctx, func(doing string, done, _ int64) {
		if doing == "restoring keys" && done == step {
			cancel()
			synctest.Wait()
		}
	}
}

func TestUndoAFlushAndThenTheRestore(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		_, err := s.Plan(t.Context(), Request{BeforeFlush: true}, nil)
		wantError(t, err, ErrNoFlush)
		s.do("SET a 1", "SET short 1 PX 500", "SET b 1", "FLUSHALL", "SET b 2", "SET c 1") // all in one entry
		time.Sleep(time.Second)
		p := s.plan(Request{BeforeFlush: true})
		if got := fmt.Sprint(p.Summary.Create, p.Summary.Changed, p.Summary.Added, p.Summary.Expired); got != "{1 [{0 a}]} {1 [{0 b}]} {1 [{0 c}]} {1 [{0 short}]}" {
			t.Errorf("the plan is %s", got)
		}
		result, err := p.Apply(t.Context(), nil)
		s.must(err)
		s.expect("GET a", "1")
		s.expect("GET b", "2")
		if undone := s.restore(Request{AtSeq: result.Basis.Position, Mode: Exact}); undone.Deleted != 1 || undone.Steps != 1 {
			t.Errorf("the undo gave %+v", undone)
		}
		s.expect("EXISTS a", "0")
	})
}

// After an interruption, a snapshot and the loss of all nodes' memory, no consumed job comes back.
func TestResumeRevivesNoJob(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		s.batchKeys = 1
		s.do("RPUSH q\xff1 job", "RPUSH q\xff2 job", "RPUSH q\xff3 job", "FLUSHALL")
		ctx, progress := stopAt(t, 1)
		_, err := s.plan(Request{BeforeFlush: true, Match: []string{"q\xff*"}}).Apply(ctx, progress)
		wantError(t, err, context.Canceled)
		s.expect("LPOP q\xff1", "job")
		s.do("RPUSH q\xff2 new", "LPOP q\xff2")
		s.snapshot()
		for _, n := range s.Nodes {
			n.Kill()
		}
		s.StartAll()
		s.must(s.AwaitHealthy(t.Context()))

		_, err = s.Plan(t.Context(), Request{BeforeFlush: true}, nil)
		wantError(t, err, ErrUnfinished)
		p, err := s.Resume(t.Context(), nil)
		s.must(err)
		defer p.Close()
		result, err := p.Apply(t.Context(), nil)
		if err != nil || result.Created != 2 || fmt.Sprint(result.SkippedKeys) != `{1 [{0 "q\xff2"}]}` {
			t.Errorf("got %+v, %v", result, err)
		}
		s.expect("DBSIZE", "1")
		_, err = s.Resume(t.Context(), nil)
		wantError(t, err, ErrNone)
	})
}

// A write that only S3 still knows of is not overwritten while S3 is unavailable.
func TestApplyWaitsForS3(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		s.do("RPUSH consumed job", "SET kept 1", "FLUSHALL")
		p := s.plan(Request{BeforeFlush: true})
		s.do("RPUSH consumed new", "LPOP consumed")
		time.Sleep(time.Second) // those are sealed and trimmed
		const outage = 20 * time.Second
		began := time.Now()
		time.AfterFunc(outage, s.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse}))
		result, err := p.Apply(t.Context(), nil)
		if err != nil || result.Created != 1 || result.Skipped != 1 || time.Since(began) < outage {
			t.Errorf("got %+v, %v after %v", result, err, time.Since(began))
		}
		s.expect("EXISTS consumed", "0")
		s.expect("GET kept", "1")
	})
}

func TestStopAtMaxMemoryThenResumeOrCancel(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		for i := range 6 {
			s.do(fmt.Sprintf("SETRANGE k%d 1000000 x", i))
		}
		s.do("FLUSHALL", "SET victim 1", "CONFIG SET maxmemory-policy allkeys-lru", "CONFIG SET maxmemory 3mb")
		p := s.plan(Request{BeforeFlush: true})
		result, err := p.Apply(t.Context(), nil)
		if wantError(t, err, ErrMemory); result.Created != 2 || result.State != Unfinished {
			t.Errorf("got %+v", result)
		}
		s.do("CONFIG SET maxmemory 5mb")
		_, err = p.Apply(t.Context(), nil)
		wantError(t, err, ErrMemory)
		if last, err := s.Cancel(t.Context()); err != nil || last.State != Cancelled || last.Created != 4 {
			t.Errorf("got %+v, %v", last, err)
		}
		_, err = p.Apply(t.Context(), nil)
		wantError(t, err, ErrCancelled)
		_, err = s.Cancel(t.Context())
		wantError(t, err, ErrNone)
		s.expect("DBSIZE", "5")
	})
}

// Values beyond proto-max-bulk-len are staged, here through a crash of the primary.
func TestVeryLargeKeysAppearWhole(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		var fill []string
		for i := range 24 {
			text := randomText(50 << 10)
			for _, c := range []string{"RPUSH list %[2]s", "SADD set %[2]s", "ZADD zset %d.1 %s", "HSET hash f%d %s", "XADD stream %d-1 f %s"} {
				fill = append(fill, fmt.Sprintf(c, i, text))
			}
		}
		s.do(append(fill, "EXPIRE set 1000", "HEXPIRE hash 1000 FIELDS 1 f3", "XGROUP CREATE stream g 0", "XREADGROUP GROUP g c COUNT 2 STREAMS stream >", "XDEL stream 0-1")...)
		all := func(uint64, int) bool { return true }
		want, keys := replay(t, s.entries(), all).Digest(), []string{"hash", "list", "set", "stream", "zset"}
		s.do("FLUSHALL", "SET list wrong")
		for _, n := range s.Nodes {
			_, err := n.Do(t.Context(), "CONFIG", "SET", "proto-max-bulk-len", "1mb")
			s.must(err)
		}
		pieces, primary := 0, s.leader()
		result, err := s.plan(Request{BeforeFlush: true, Mode: Exact}).Apply(t.Context(), func(doing string, _, _ int64) {
			if strings.Contains(doing, "MiB sent") {
				if pieces++; pieces == 3 {
					primary.Kill()
				}
			}
		})
		if err != nil || result.Created != 4 || result.Overwritten != 1 || pieces < 10 {
			t.Fatalf("got %+v, %v after %d pieces", result, err, pieces)
		}
		entries := s.entries()
		if replay(t, entries, all).Digest() != want {
			t.Error("the data differs")
		}
		var writes []string
		eachUnit(t, entries[result.Basis.Position:], func(u unit) {
			for _, f := range u.effects {
				if key := string(f.Args[1]); string(f.Args[0]) == "RENAME" {
					writes = append(writes, string(f.Args[2]))
				} else if !command.IsStateEffect(f.Args) && !strings.HasPrefix(key, StagingPrefix) && string(f.Args[0]) != "PEXPIREAT" {
					t.Errorf("%s writes %s directly", f.Args[0], key)
				}
			}
		})
		if !slices.Equal(writes, keys) {
			t.Errorf("renamed to %q", writes)
		}
	})
}

// A large value would otherwise be one entry, which all later writes wait for.
func TestLargeValuesAreLoggedInPiecesIfTheyFit(t *testing.T) {
	for name, c := range map[string]struct {
		maxmemory string
		inPieces  bool
	}{
		"room for both values": {"0", true},
		"room for one value":   {"5mb", false},
	} {
		t.Run(name, func(t *testing.T) {
			inShard(t, func(t *testing.T, s *shard) {
				fill := func() {
					for range 60 {
						s.do("RPUSH list " + randomText(50<<10))
					}
				}
				fill()
				all := func(uint64, int) bool { return true }
				want := replay(t, s.entries(), all).Digest()
				s.do("FLUSHALL")
				fill()
				s.do("CONFIG SET maxmemory " + c.maxmemory)

				s.stageFrom = 1 << 20
				result := s.restore(Request{BeforeFlush: true, Mode: Exact})
				entries := s.entries()
				if result.Overwritten != 1 || replay(t, entries, all).Digest() != want {
					t.Fatalf("the data differs after %+v", result)
				}
				longest := 0
				eachUnit(t, entries[result.Basis.Position:], func(u unit) {
					for _, f := range u.effects {
						longest = max(longest, len(slices.Concat(f.Args...)))
					}
				})
				if inPieces := longest < s.stageFrom; inPieces != c.inPieces {
					t.Errorf("the longest effect has %d bytes", longest)
				}
			})
		})
	}
}

// A compressed dump can fit in a request although one of its elements does not.
func TestLargeValueWithALongElement(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		s.do("RPUSH list "+randomText(400<<10)+" "+strings.Repeat("x", 2<<20), "FLUSHALL", "CONFIG SET proto-max-bulk-len 1mb")
		s.stageFrom = 100 << 10
		if result := s.restore(Request{BeforeFlush: true}); result.Created != 1 {
			t.Errorf("got %+v", result)
		}
		s.expect("LLEN list", "2")
		s.expect("DBSIZE", "1")
	})
}

func TestValueBeyondMaxMemoryClients(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		for range 60 {
			s.do("RPUSH list " + randomText(50<<10))
		}
		s.do("FLUSHALL", "CONFIG SET maxmemory-clients 2mb")
		if result := s.restore(Request{BeforeFlush: true}); result.Created != 1 {
			t.Errorf("got %+v", result)
		}
		s.expect("LLEN list", "60")
	})
}

// randomText cannot be compressed by a dump.
func randomText(size int) string {
	var text strings.Builder
	for text.Len() < size {
		text.WriteString(rand.Text())
	}
	return text.String()
}

func TestUsersAndImports(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		s.do("MSET app:1 1 secret 1", "FLUSHALL", "ACL SETUSER app on >pw ~app:* +liverestore +restore", "ACL SETUSER reader on >pw ~* +@read")
		for _, user := range []string{"nobody", "reader"} {
			_, err := Open(s.cluster, 0, Primary{Dial: s.dial, User: user, Password: "pw"}).Plan(t.Context(), Request{BeforeFlush: true}, nil)
			wantError(t, err, ErrDenied)
		}
		s.primary.User, s.primary.Password = "app", "pw"
		p := s.plan(Request{BeforeFlush: true})
		s.do("IMPORT BEGIN")
		_, err := p.Apply(t.Context(), nil)
		wantError(t, err, ErrImporting)
		s.do("IMPORT END FORCE")
		if result, err := p.Apply(t.Context(), nil); err != nil || result.Created != 1 || fmt.Sprint(result.DeniedKeys) != "{1 [{0 secret}]}" {
			t.Errorf("got %+v, %v", result, err)
		}
	})
}

func TestDamagedSnapshotAndCollectedLog(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		var last *snapshot.Manifest
		for i := range 4 {
			s.do(fmt.Sprint("RPUSH l ", i))
			time.Sleep(time.Second)
			last = s.snapshot()
		}
		gc, err := s.repo().PlanGC(t.Context(), snapshot.GCOptions{Keep: 2, Heads: map[int]snapshot.Head{0: s.Fence}})
		s.must(err)
		_, err = s.repo().RunGC(t.Context(), gc, nil)
		s.must(err)
		file := last.Shards[0].RDB
		s.must(s.Admin.Store.Put(t.Context(), file.Key, make([]byte, file.Size), s3segments.PutOptions{}))
		s.do("FLUSHALL")
		s.restore(Request{BeforeFlush: true})
		s.expect("LLEN l", "4")
		for _, r := range []Request{{AtSeq: 2}, {AtSeq: 1000}, {At: time.Now().Add(-time.Hour)}, {At: time.Now().Add(time.Hour)}} {
			_, err = s.Plan(t.Context(), r, nil)
			wantError(t, err, snapshot.ErrOutOfReach)
		}
	})
}

func TestEncryptedLogNeedsItsKey(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := startShard(t, 1, true)
		time.Sleep(5 * time.Second) // the primary encrypts once all nodes have the key
		s.do("SET a 1", "FLUSHALL")
		s.cluster = clusterlog.Open(s.Admin.Etcd, s.Admin.Store, nil, s.cluster.Name, nil)
		_, err := Open(s.cluster, 0, s.primary).Plan(t.Context(), Request{BeforeFlush: true}, nil)
		wantError(t, err, masterkey.ErrMissing)
	})
}

func TestClientsHearOfRestoredKeys(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		s.do("SET a 1", "FLUSHALL", "CONFIG SET notify-keyspace-events Kg")
		listener, reader := s.client(), s.client()
		for _, l := range []*link{listener, reader} {
			defer l.close()
			s.must(l.connect(t.Context()))
		}
		replies, err := listener.conn.All([]string{"CLIENT", "ID"}, []string{"SUBSCRIBE", "__redis__:invalidate"}, []string{"SUBSCRIBE", "__keyspace@0__:a"})
		s.must(err)
		_, err = reader.conn.All([]string{"CLIENT", "TRACKING", "ON", "REDIRECT", replies[0].String()}, []string{"GET", "a"})
		s.must(err)
		s.restore(Request{BeforeFlush: true})
		var heard []string
		for range 2 {
			m, err := listener.conn.Next()
			s.must(err)
			heard = append(heard, fmt.Sprintf("%s %s%s", m.At(1), m.At(2), m.At(2).At(0)))
		}
		if slices.Sort(heard); !slices.Equal(heard, []string{"__keyspace@0__:a restore", "__redis__:invalidate a"}) {
			t.Errorf("heard %q", heard)
		}
	})
}

func TestRequestCheck(t *testing.T) {
	for _, r := range []Request{
		{}, {AtSeq: 1, BeforeFlush: true}, {AtSeq: 1, Match: []string{""}}, {AtSeq: 1, DBs: []int{-1}}, {AtSeq: 1, Mode: "all"},
		{AtSeq: 1, Match: []string{strings.Repeat("a", maxPatternBytes+1)}},
	} {
		wantError(t, r.Check(), ErrRequest)
	}
	const key, escaped = `a*[b]?\`, `a\*\[b\]\?\\`
	if s := newSelection(Request{Match: []string{escaped}}); !s.hasName([]byte(key)) || s.hasName([]byte(`axbx\`)) {
		t.Errorf("%s is not literal", escaped)
	}
}
