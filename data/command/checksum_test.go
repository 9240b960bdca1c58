package command_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func finishChecksum(c *keyspace.Checksum) uint64 {
	defer c.Close()
	for {
		if sum, done := c.Step(1 << 20); done {
			return sum
		}
	}
}

// audit returns a function that does one step of an endless series of audits, which must report nothing.
func audit(t *testing.T, ks *keyspace.Keyspace) (step func(work int)) {
	fresh := keyspace.Audit{Report: func(db int, name []byte) { t.Fatalf("the audit reports %q in database %d", name, db) }}
	a := fresh
	return func(work int) {
		if a.Step(ks, work) {
			a = fresh
		}
	}
}

// verification keeps a checksum of a subject running between its requests, and compares each result with the replica's.
type verification struct {
	enabled bool
	running *keyspace.Checksum
	want    uint64
	passed  int
}

func (v *verification) step(s *subject) error {
	switch {
	case !v.enabled:
	case v.running == nil:
		v.running, v.want = s.ks.BeginChecksum(slot.All()), finishChecksum(s.replica.BeginChecksum(slot.All()))
	case v.running.Void() != nil:
		v.stop()
	default:
		if got, done := v.running.Step(1000); done {
			if v.stop(); got != v.want {
				return fmt.Errorf("the checksum is %x, but the replica had %x", got, v.want)
			}
			v.passed++
		}
	}
	return nil
}

func (v *verification) stop() {
	if v.running != nil {
		v.running.Close()
		v.running = nil
	}
}

// checksumWrites are commands that keep their values large. In them, N is a number below 200, F a number below 5,
// ID an ID of a stream, and END a side of a list.
var checksumWrites = map[string][]string{
	"keys": {"SET kN N", "SET {t}N.N N", "DEL kN", "INCR kN", "APPEND kN N", "PEXPIRE kN N", "PERSIST kN", "RENAME kN kN", "MOVE kN 1", "COPY kN kN REPLACE"},
	"hash": {"HSET h N N N N N N N N N N N N", "HSET h N N N N N N N N N N N N", "HDEL h N N", "HINCRBY h N 1", "HPEXPIRE h N FIELDS 1 N", "HPERSIST h FIELDS 1 N",
		"HSETEX smallF PX N FIELDS 2 F N F N"},
	"set":  {"SADD s N N N N N N N N N N N N", "SREM s N N", "SPOP s", "SPOP s F", "SMOVE s u N", "SADD u N N N N N N N N N N N N N N N N N N N N x", "SPOP u FF"},
	"zset": {"ZADD z N N N N N N N N N N N N N N", "ZINCRBY z 1 N", "ZREM z N", "ZPOPMIN z", "ZPOPMAX z F", "ZREMRANGEBYRANK z F F"},
	"list": {"LPUSH l N N N N N N", "RPUSH l N N N N N N", "LPOP l F", "RPOP l F", "LSET l FF N", "LSET l -1F N", "LINSERT l BEFORE N N", "LINSERT l AFTER N N",
		"LREM l F N", "LREM l -1 N", "LREM l -2 N", "LTRIM l F -2", "LMOVE l l END END"},
	"stream": {"XADD x 1-* f N", "XADD x 1-* f N", "XADD x 1-* g N", "XDEL x ID", "XTRIM x MAXLEN N", "XTRIM x MAXLEN ~ N", "XTRIM x MAXLEN N ACKED", "XSETID x ID",
		"XGROUP CREATE x gF 0", "XGROUP CREATE x gF 0", "XREADGROUP GROUP gF cF COUNT 9 STREAMS x >", "XACK x gF ID ID ID ID", "XCLAIM x gF cF 0 ID ID FORCE",
		"XAUTOCLAIM x gF cF 0 ID COUNT 3", "XNACK x gF FAIL IDS 1 ID", "XGROUP DELCONSUMER x gF cF", "XGROUP DESTROY x g0",
		"XADD y 1-* f N", "XADD y 1-* f N", "XTRIM y MAXLEN F", "XSETID y 1-F"},
	"json": {`JSON.SET j $ {"a":[],"o":{}} NX`, `JSON.ARRAPPEND j $.a "TEXT" N "TEXT"`, "JSON.ARRPOP j $.a F", "JSON.SET j $.a[F] N", `JSON.SET j $.o.mN ["TEXT"]`,
		"JSON.DEL j $.o.mN"},
}

func expandWrite(rng *rand.Rand, template string) []string {
	words := strings.Fields(template)
	for i, w := range words {
		if w != strings.ToUpper(w) || strings.Trim(w, "NF-1") == "" || w == `"TEXT"` || w == `["TEXT"]` {
			for strings.ContainsAny(w, "NF") {
				w = strings.Replace(strings.Replace(w, "N", strconv.Itoa(rng.IntN(200)), 1), "F", strconv.Itoa(rng.IntN(5)), 1)
			}
			words[i] = strings.ReplaceAll(w, "TEXT", strings.Repeat("t", 1000))
		} else if w == "ID" {
			words[i] = fmt.Sprint("1-", rng.IntN(200))
		} else if w == "END" {
			words[i] = []string{"LEFT", "RIGHT"}[rng.IntN(2)]
		}
	}
	return words
}

// The checksum of a primary that is being written must be that of a replica with other encodings at the start.
func TestChecksumIsOfTheStateAtItsStart(t *testing.T) {
	sources := map[string]func(*rand.Rand) func() []string{
		"generated": func(rng *rand.Rand) func() []string {
			return (&generator{Rand: rng, now: testNow, requests: slices.Concat(allRequests(), redis8StringRequests, redis8StreamRequests, deliveryRequests)}).request
		},
	}
	for name, writes := range checksumWrites {
		sources[name] = func(rng *rand.Rand) func() []string {
			return func() []string { return expandWrite(rng, writes[rng.IntN(len(writes))]) }
		}
	}
	for name, source := range sources {
		t.Run(name, func(t *testing.T) {
			first := testenv.Seed(t, 0)
			for seed := first; seed < first+uint64(testenv.Rounds(t, 6)); seed++ {
				rng, s := rand.New(rand.NewPCG(seed, 0)), newJSONSubject(t, 2)
				s.strict, s.ctx.Now, s.ks.Config().ListMaxListpackSize = false, testNow, 5
				next, states := source(rng), map[uint64]keyspace.Digest{}
				auditStep := audit(t, s.ks)
				for round := range 60 {
					want, tallied := finishChecksum(s.replica.BeginChecksum(slot.All())), uint64(0)
					var c *keyspace.Checksum
					if round < 30 { // until then, the keys are not divided by slot
						c = s.ks.BeginTally(func(int, []byte) *uint64 { return &tallied })
					} else {
						c = s.ks.BeginChecksum(slot.All())
					}
					if earlier, seen := states[want]; seen && earlier != s.ks.Digest() {
						t.Fatalf("seed %d, round %d: two states have the same checksum", seed, round)
					}
					states[want] = s.ks.Digest()
					for range 40 {
						if request := raw(next()...); !command.ChangesDatabases(request) {
							s.do(request)
						}
						s.ctx.Now++
						s.unit.Reset()
						s.ctx.DeleteExpiredFields(0)
						s.replicate()
						c.Step(rng.IntN(1 + round%4*1000))
						auditStep(16 << 10)
					}
					if got := finishChecksum(c); got+tallied != want {
						t.Fatalf("seed %d, round %d: got %x, want %x", seed, round, got+tallied, want)
					}
				}
				if len(states) < 50 {
					t.Errorf("seed %d: only %d different checksums", seed, len(states))
				}
			}
		})
	}
}

// Nodes of different versions compare checksums, so the last one here must never change.
func TestChecksumCoversEveryPartOfAValue(t *testing.T) {
	s, seen, sum := newJSONSubject(t, 2), map[uint64]bool{0: true}, uint64(0)
	s.strict = false
	for write := range strings.SplitSeq(`SET k a;SET k b;PEXPIREAT k 9000;RENAME k r;MOVE r 1;SET big LARGE;SETRANGE big 500000 y;
		HSET h f 1 g 2;HSET h f 2 g 1;HPEXPIREAT h 9000 FIELDS 1 f;HSET h LARGE LARGE;SADD s 1;SADD s a;ZADD z 1 a;ZADD z 2 a;
		RPUSH l a b;LMOVE l l LEFT RIGHT;XADD x 1-1 f v;XSETID x 5-0;XGROUP CREATE x g 0;XGROUP CREATECONSUMER x g d;
		XREADGROUP GROUP g c STREAMS x >;XCLAIM x g d 0 1-1 JUSTID;XCLAIM x g d 0 1-1;XNACK x g FAIL IDS 1 1-1;XIDMPRECORD x p i 1-1;
		JSON.SET j $ {"a":1,"b":2};JSON.SET j $ {"b":2,"a":1};JSON.SET j $.a ["LARGE",1,2];JSON.SET j $.a ["LARGE",2,1]`, ";") {
		reply := s.ask(strings.Fields(strings.ReplaceAll(write, "LARGE", strings.Repeat("x", 1<<20)))...)
		if sum = finishChecksum(s.ks.BeginChecksum(slot.All())); seen[sum] {
			t.Errorf("%s (%.50s) does not change the checksum", write, reply)
		}
		seen[sum] = true
	}
	if err := s.rebuild(); err != nil {
		t.Fatal(err)
	}
	const pinned = 0x25a104418b65c1a
	if loaded := finishChecksum(s.rebuilt.BeginChecksum(slot.All())); sum != pinned || loaded != pinned {
		t.Errorf("got %#x, and %#x from a snapshot", sum, loaded)
	}
}
