package server

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/node/memory/eviction"
	"github.com/redoubtdb/redoubt/wal"
)

// promoteReplica returns the next primary, which has applied what s has committed. Its hash tables have another order.
func (s *served) promoteReplica() *served {
	s.t.Helper()
	s.log.Lose()
	next := serveLinks(s.t)
	next.engine.Lock()
	next.engine.Adopt(keyspace.New(keyspace.Config{InlineCollections: true, HashSeed: keyspace.RandomHashSeed()}), wal.Position{})
	next.engine.Unlock()
	noError(s.t, s.log.Follow(next.engine))
	at := next.engine.Position()
	noError(s.t, next.engine.Apply(at.Next(wal.KindEpochOpened, at.Epoch+1, time.Now().UnixMilli(), []byte("next"))))
	next.log = enginetest.Lead(next.engine)
	return next
}

// withValues makes a value of about size bytes of each word that starts with @.
func withValues(commands string, size int) string {
	return strings.ReplaceAll(commands, "@", strings.Repeat("v", size))
}

func sortedWords(s string) string {
	return strings.Join(slices.Sorted(strings.FieldsSeq(s)), " ")
}

const storedValues = "SELECT 3;MSET k @1 k2 @2 n 1;HSET h a @1 b @2 c @3 d @4;RPUSH q @1 @2 @3;SADD s @1 @2 @3;SADD one @1;ZADD z 1 @1 2.5 @2 inf @3"

// Each pipeline ends with a write, so that all of its replies come from the record.
var storedReplies = []string{
	"GETEX k EX 1000", "GETDEL k", "GETSET k @3", "SET k @4 GET", "GET k;EXPIRE k 1000", "GET k;SET k @5", "MGET k none n k2;INCR n",
	"HGET h a;HSET h a @6", "HMGET h a none b;HDEL h a", "HGETALL h;DEL h", "GET k;HGET h b;FLUSHDB", "GET k;SWAPDB 3 4",
	"LPOP q", "RPOP q 2", "BLPOP none q 0.001", "LMPOP 2 none q RIGHT COUNT 9", "LMOVE q q2 LEFT RIGHT", "RPOPLPUSH q q",
	"SPOP s", "SPOP s 2", "SPOP s 9", "SPOP one", "ZPOPMIN z", "ZPOPMAX z 2", "BZPOPMAX z 0.001", "ZMPOP 1 z MIN COUNT 9",
	"MULTI;EXPIRE k 1000;GET k;APPEND k x;GET k;DEL k;EXEC", "MULTI;LPOP q;LPOP q;RPUSH q @7;RPOP q;EXEC",
	"MULTI;HSET h e @8;HGETALL h;SELECT 4;SET k @9;GET k;SELECT 3;EXEC", "MULTI;GET k;EXEC;DEL k",
	`GET k;EVAL "redis.call('get','k2') return redis.call('del','k')" 0`,
	"HPEXPIRE h 100000 FIELDS 1 a;HGETALL h;INCR n", "HGETEX h EX 1000 FIELDS 2 a b", "HGETEX h PXAT 1 FIELDS 1 a", "HGETDEL h FIELDS 5 a a b c d",
}

func TestStoredValuesAreLoggedByReference(t *testing.T) {
	for _, commands := range storedReplies {
		t.Run(commands, func(t *testing.T) {
			for i, size := range []int{60, 5000} { // compact and large encodings
				s := leadLinks(t)
				r := linkTo(s)
				r.ask(withValues(fmt.Sprint("HELLO ", 2+i, ";EVAL return 0;", storedValues), size))
				before := s.engine.Health.RecordBytes.Load()
				want := r.lose(withValues(commands, size))
				logged, requests := s.engine.Health.RecordBytes.Load()-before, strings.Count(commands, ";")+1
				if logged == 0 || logged > 100*uint64(requests) || len(want) < size {
					t.Errorf("%d bytes are logged for %d requests with %d bytes of replies", logged, requests, len(want))
				}
				r.resumeAt(s.promoteReplica())
				got := r.replies()
				if size > 60 && (strings.Contains(commands, "HGETALL") || commands == "SPOP s 9") {
					got, want = sortedWords(got), sortedWords(want)
				}
				r.want(got, want)
			}
		})
	}
}

// Whatever happens between a read and the next write, a running replica has the replies.
func TestReferencesResolveOnARunningReplica(t *testing.T) {
	commands := append([]string{
		"GET k", "MGET k k2", "HGETALL h", "HGET h b", "GET k2;MGET k due", "DEL none", storedValues, storedValues,
		"SET due @1 PX 1", "HPEXPIRE h 1 FIELDS 1 b", "BLPOP none 0.002", "CLIENT REPLY SKIP;GETEX k EX 999", "RPUSH q 1 22 @1",
		`MULTI;SET k @0;GET k;EVAL "redis.call('set','x',string.rep('x',11e5))" 0;EXEC`, // is rolled back
	}, storedReplies...)
	for seed := range uint64(30) {
		rng, s := rand.New(rand.NewPCG(seed, 0)), leadLinks(t)
		s.engine.Limits.Effects.Store(1 << 20)
		pick := func() string {
			return withValues(commands[rng.IntN(1+rng.IntN(len(commands)))], 40+rng.IntN(60))
		}
		r, other := linkTo(s), linkTo(s)
		r.ask(withValues(storedValues, 60))
		other.ask("SELECT 3")
		var want string
		for range 40 {
			want += " " + r.lose(pick())
			if rng.IntN(2) == 0 {
				other.ask(pick())
			}
		}
		want += " " + r.lose("INCR last")
		r.resumeAt(s.promoteReplica())
		if got := r.replies(); sortedWords(got) != sortedWords(want) {
			t.Fatalf("seed %d: got %.100q, want %.100q", seed, got, want)
		}
	}
}

func TestOnlyChangedValuesAreLogged(t *testing.T) {
	const size = 5000
	s := leadLinks(t)
	r := linkTo(s)
	r.ask(withValues("MSET a @1 b @2 c @3", size))
	want := r.lose("MGET a b c")
	linkTo(s).ask("EXPIRE a 1000;SETRANGE b 0 x")
	want += " " + r.lose("DEL a b c")
	if logged := s.engine.Health.RecordBytes.Load(); logged/size != 1 {
		t.Errorf("%d bytes are logged, want one value", logged)
	}
	r.resumeAt(s.promoteReplica())
	r.want(r.replies(), want)
}

func TestReferenceFollowsTheInvalidationOfAnEvictedKey(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	r.ask(withValues("HELLO 3;CLIENT TRACKING ON;SET k @1;SET cached v EX 1000;GET cached", 100))
	s.engine.Lock()
	s.engine.SetMaxMemoryPolicy(eviction.PolicyOf("volatile-random"))
	s.engine.Unlock()
	s.engine.Limits.Memory.Store(1)
	want := withValues(">2 $10 invalidate *1 $6 cached $101 @1", 100)
	r.want(r.lose("GETDEL k"), want)
	r.resumeAt(s.promoteReplica())
	r.want(r.replies(), want+" "+invalidatesAll)
}

func TestReferenceNeedsNoRoomForItsValue(t *testing.T) {
	s := leadLinks(t)
	r := linkTo(s)
	r.ask("SETRANGE k 5000 x")
	s.log.RefuseBeyond(4000, errors.New("full"))
	want := r.lose("GETDEL k")
	r.resumeAt(s.promoteReplica())
	r.want(r.replies(), want)
}
