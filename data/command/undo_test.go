package command_test

import (
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// undoWrites extend checksumWrites.
var undoWrites = map[string][]string{
	"keys": {"HSET kN f N", "HPEXPIRE kN N FIELDS 1 f", "GET kN", "SWAPDB 0 1"},
	"strings": {"SETRANGE kF FFFF N", "SETRANGE kF FFFFF N", "SETBIT kF FFFFF 1", `APPEND kF "TEXT"`, "BITFIELD kF INCRBY u13 1N N", "SET kF N", "PEXPIRE kF N",
		"COPY kF kF REPLACE", "RENAME kF kF", "PFADD pF" + strings.Repeat(" NN", 40), "PFCOUNT pF", "PFMERGE pF pF"},
	"expiry": {"SET kF 1 EX 9", "SET kF 1 PX N", "EXPIRE kF F", "EXPIREAT kF 9999999999", "PERSIST kF", "DELIFEQ kF 1", "PFADD kF N", "PFDEBUG TODENSE kF", "DEL kF"},
	"hash": {"HEXPIRE h F FIELDS 1 N", "HEXPIREAT h 9999999999 FIELDS 9 N N N N N N N N N", "HPEXPIREAT h F FIELDS 1 N", "HGETDEL h FIELDS 1 N", "HGETEX h PX N FIELDS 2 N N",
		`HSET h N "TEXT"`, "HSET h F " + strings.Repeat("v", 5000), "HPEXPIRE h N FIELDS 1 F", "HGETALL smallF", "RENAME smallF smallF"},
	"zset": {"ZADD z" + strings.Repeat(" N NN", 30), "ZREMRANGEBYRANK z N N", "ZREMRANGEBYSCORE z F FF", "BZPOPMIN z 0", "BZPOPMAX z 0",
		"ZADD smallF N F", "SORT smallF", "DEL smallF"},
	"list": {"LPUSH mF F F F", "LMOVE mF mF END END", "LREM mF 0 F", "RPOP mF F", "LINSERT mF AFTER F F"},
	"stream": {"XREADGROUP GROUP gF cF COUNT 3 CLAIM 0 STREAMS x >", "XADD w IDMP pF N * f N", "XGROUP CREATECONSUMER x gF cN",
		"XACK x gF 1-F 1-FF 1-FF", "XCFGSET w IDMP-MAXSIZE F", "XADD v 1-* f N", "XIDMPRECORD v pF N 1-F"},
	"json": {"JSON.ARRINSERT j $.a F N N", "JSON.ARRTRIM j $.a 1 N", "JSON.DEL j $.a[F,1F]", "JSON.FORGET j $.o.mF", "JSON.CLEAR j $.o.mN", "JSON.NUMINCRBY j $.a[*] 1",
		"JSON.NUMMULTBY j $.a[F] 2", "JSON.NUMPOWBY j $.a[F] 0", `JSON.STRAPPEND j $.a[*] "x"`, "JSON.MSET j $.o.mF true j $.o.mN N", "JSON.TOGGLE j $.o.*", `JSON.ARRAPPEND j $.o.mF "TEXT"`,
		`JSON.MERGE j $.o {"mN":null,"mF":{"x":N},"mN":1,"mN":2,"mN":3}`, "JSON.DEL j $.o[?(@<F)]", `JSON.SET small $ {"a":N}`, `JSON.SET small $.bF "TEXT"`},
}

// observe describes all that a rollback must restore.
func (s *subject) observe() map[string]string {
	s.ks.Reclaim()
	all := map[string]string{"totals": fmt.Sprint(s.ks.Digest(), s.ks.MemoryUsed(), s.ks.ArenaStats().Allocated)}
	for i := range s.ks.NumDBs() {
		db := s.ks.DB(i)
		keys, expires := db.Overhead()
		all[fmt.Sprint("database ", i)] = fmt.Sprint(db.Len(), db.Expires(), db.ExpiringHashes(), keys, expires)
		db.Each(func(key []byte, ref keyspace.Ref) bool {
			facts := []any{ref.Encoding(), ref.MemoryUsed(), ref.LivesUntil(), s.layout(i, ref)}
			if s.ks.Config().Slots {
				facts = append(facts, db.SlotLen(slot.Of(key)), s.ks.SlotMemory(slot.Of(key)))
			}
			all[fmt.Sprintf("%q in %d", key, i)] = fmt.Sprintln(facts...)
			return true
		})
	}
	return all
}

// layout is a hash of what clients can see of a value although digests omit it.
func (s *subject) layout(db int, ref keyspace.Ref) uint32 {
	var out resp.Writer
	read := func(args ...string) {
		c := command.Ctx{KS: s.ks, DB: db, Now: testNow, Foreign: true, Mode: command.Replica, Out: &out, Args: raw(args...), Level: s.ctx.Level}
		c.Cmd, _ = s.table.Lookup(c.Args)
		c.Cmd.Handler(&c)
	}
	if ref.Type() == keyspace.TypeStream {
		read("XINFO", "STREAM", string(ref.Key()), "FULL", "COUNT", "0")
	}
	if ref.Type() != keyspace.TypeString && ref.Type() != keyspace.TypeJSON && ref.Encoding() != "hashtable" {
		read("DUMP", string(ref.Key()))
	}
	return crc32.ChecksumIEEE(out.B)
}

// attempt runs a request in an open undo log, and returns its command's name if that had an effect. The replica sees nothing.
func (s *subject) attempt(request []string, limit int64) (wrote string, refused error) {
	s.out.B = s.out.B[:0]
	s.unit.Reset()
	s.ctx.Args = raw(request...)
	var err error
	if s.ctx.Cmd, err = s.table.Lookup(s.ctx.Args); err != nil {
		return "", nil
	}
	expired := s.ctx.Stats.Expired + s.ctx.Stats.ExpiredFields
	refused = s.ks.Undo().Try(limit, func() { s.ctx.Cmd.Handler(&s.ctx) })
	if s.ks.Reclaim(); s.unit.Empty() || s.ctx.Stats.Expired+s.ctx.Stats.ExpiredFields != expired {
		return "", refused
	}
	return s.ctx.Cmd.Name, refused
}

// abortUnits aborts random units after each of their commands, and then commits them. It counts the commands
// whose changes were rolled back in undone.
func abortUnits(t *testing.T, seed uint64, units int, source func(*rand.Rand) func() []string, undone map[string]int) {
	rng, s, cfg := rand.New(rand.NewPCG(seed, 0)), newJSONSubject(t, 2), limits
	cfg.Slots, cfg.ListMaxListpackSize = seed%2 == 1, 5
	s.ks = keyspace.New(cfg)
	defer s.ks.Close()
	s.ctx.KS, s.ctx.Now, s.ctx.Listener = s.ks, testNow, nil
	next, undo := source(rng), s.ks.Undo()
	for range units {
		var unit [][]string
		var running *keyspace.Checksum
		before := s.observe()
		if cfg.Slots {
			running = s.ks.BeginChecksum(slot.All())
		}
		for range 1 + rng.IntN(12) {
			unit = append(unit, next())
			limit := int64(math.MaxInt64)
			if rng.IntN(8) == 0 {
				limit = rng.Int64N(int64(300 * len(unit)))
			}
			if running != nil {
				running.Step(rng.IntN(3000))
			}
			undo.Begin()
			for _, request := range unit {
				wrote, refused := s.attempt(request, limit)
				if refused != nil {
					break
				}
				undone[wrote]++
			}
			if !undo.Rollback() {
				t.Fatalf("seed %d: no rollback of %.60q", seed, unit)
			}
			if after := s.observe(); !maps.Equal(after, before) {
				for name, was := range before {
					if after[name] != was {
						t.Errorf("%s: %s, was %s", name, after[name], was)
					}
				}
				t.Fatalf("seed %d: after the rollback of %.60q", seed, unit)
			}
		}
		audit(t, s.ks)(1 << 30)
		if running != nil && finishChecksum(running) != finishChecksum(s.replica.BeginChecksum(slot.All())) {
			t.Fatalf("seed %d: the rollbacks of %.60q changed a running checksum", seed, unit)
		}
		undo.Begin()
		for _, request := range unit {
			s.do(raw(request...))
		}
		undo.Commit()
		for range 10 {
			s.do(raw(next()...))
		}
		if err := s.checkReplica(); err != nil {
			t.Fatalf("seed %d: after %.60q: %v", seed, unit, err)
		}
		s.ctx.Now += rng.Int64N(30)
	}
}

func TestRollbackRestoresEverything(t *testing.T) {
	testenv.Extended(t)
	undone, first := map[string]int{}, testenv.Seed(t, 0)
	for seed := first; seed < first+2*uint64(testenv.Rounds(t, 1)); seed++ {
		for _, requests := range [][]request{
			allRequests(), slices.Concat(stringRequests, redis8StringRequests, valkeyStringRequests, bitmapRequests, hyperloglogRequests),
			slices.Concat(hashRequests, genericRequests, dumpRequests), slices.Concat(listRequests, sortRequests), setRequests, zsetRequests, geoRequests,
			slices.Concat(streamRequests, redis8StreamRequests, deliveryRequests),
		} {
			abortUnits(t, seed, 100, func(rng *rand.Rand) func() []string {
				return (&generator{Rand: rng, now: testNow, requests: requests}).request
			}, undone)
		}
		for _, name := range append(slices.Sorted(maps.Keys(checksumWrites)), "strings", "expiry") {
			writes := slices.Concat(checksumWrites[name], undoWrites[name])
			abortUnits(t, seed, 40, func(rng *rand.Rand) func() []string {
				return func() []string { return expandWrite(rng, writes[rng.IntN(len(writes))]) }
			}, undone)
		}
	}
	for _, top := range newTable().All() {
		for _, c := range append([]*command.Command{top}, top.Sub...) {
			if c.Flags&command.Write != 0 && undone[c.Name] == 0 {
				t.Errorf("no change by %s was rolled back: add it to undoWrites", c.Name)
			}
		}
	}
}
