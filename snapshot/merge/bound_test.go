package merge

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/metrics"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/snapshot/spool"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

func ampleBound(piece int) *Bound {
	return &Bound{Piece: piece, HasRoom: func(int64) bool { return true }, Tick: func() {}}
}

// tally merges within the shard's Bound as a verification does, and compares the checksum with that of the live data.
// It returns the merge's work.
func (s *shard) tally(ctx context.Context, budget int64) (work int64, _ error) {
	s.commit()
	state := newKeyspace(s.t)
	m := New(Options{
		State: state, Table: table, Dir: spool.NewDir(ctx, s.t.TempDir(), 4000), Budget: budget, Base: s.described, Bound: s.bound,
		Progress: func(int, int) {}, HasMemory: func(int64) bool { return false },
	})
	defer m.Close()
	for i, payload := range s.log {
		s.must(wal.EachUnit(payload, func(unit []wal.Effect) error { return m.Log(uint64(i+1), unit) }))
	}
	if s.base != nil {
		if err := m.Base(rdb.NewReader(bytes.NewReader(s.base), int64(len(s.base)), state)); err != nil {
			return 0, err
		}
	}
	keys, err := m.Finish(ctx)
	if err != nil {
		return 0, err
	}
	var got, want uint64
	tallier := keyspace.NewTallier(state, func(int, []byte) *uint64 { return &got })
	err = keys.ConsumePieces(func(db int, p keyspace.Piece) error {
		tallier.AddPiece(db, p)
		return nil
	})
	c := s.live.BeginTally(func(int, []byte) *uint64 { return &want })
	defer c.Close()
	if c.Step(1 << 60); err == nil && got != want {
		s.t.Errorf("the checksum of storage is %x, and that of memory %x", got, want)
	}
	return m.work, err
}

// In these, each # is a digit, @ one of two keys, and % a literal #. The last ones of each type are rare.
var largeValueCommands = map[string][2]string{
	"string": {"append @ ####################|setrange @ ### #####|setbit @ #### 1|setbit @ #### 0", "bitfield @ incrby u8 ### 1|bitop xor @ @ @|set @ # keepttl"},
	"hash": {"hset @ f## # f## #|hmset @ f## #|hdel @ f## f##|hincrby @ f## 1|hsetnx @ f## #|hsetex @ px 9#000 fields 2 f## # f## #|" +
		"hpexpire @ 9#000 fields 2 f## f##|hpersist @ fields 1 f##", "hpexpire @ 1 fields 1 f##"},
	"set":  {"sadd @ m## m## ## m##|srem @ m##|spop @|smove @ @ m##", "spop @ ##|sunionstore @ @ @"},
	"zset": {"zadd @ ## m## #.# m## -inf m##|zincrby @ 0.1 m##|zrem @ m##|zpopmin @|zremrangebyscore @ (5# 5#", "zremrangebyscore @ -inf +inf|zpopmax @ ###|zremrangebyrank @ # #"},
	"lex":  {"zadd @ 0 m## 0 m## 0 m##|zremrangebylex @ [m5# (m5#", "zremrangebylex @ - +|zremrangebylex @ - [m9"},
	"ranks": {"zadd @ ## m## -#.# m## # m### 0 m## inf m##|zadd @ # m### -0 m### -inf m##|zincrby @ 0.1 m##|zrem @ m## m##|zremrangebyrank @ 0 -1##|" +
		"zremrangebyrank @ 1## -1|zremrangebyrank @ 2# 2#|zremrangebyrank @ -# -#|zremrangebyscore @ (5# 5#|zremrangebyscore @ -1.# (-1.#",
		"zremrangebyrank @ -## ##|zremrangebyrank @ 0 -1|zremrangebyscore @ -0 #|zremrangebyscore @ (# inf|zrangestore @ @ # -#|zrangestore c @ # ## rev"},
	"few ranks": {"zadd @ # m## # m## # m## # m##|zremrangebyrank @ 0 -#|zremrangebyrank @ # #|zpopmin @ 2", "zremrangebyscore @ 0 #|zrangestore c @ # # byscore"},
	"lex ranks": {"zadd @ 0 m## 0 m## 0 m##|zremrangebyrank @ 3# 3#", "zremrangebylex @ [m5# (m6#"},
	"fields": {"bitfield @ incrby u5 %### ## get u8 #####|bitfield @ overflow sat incrby i1# #### -#### set u# #### ##|setrange @ ### #####|setbit @ #### 1|" +
		"bitfield @ overflow fail incrby u# ### ## overflow wrap incrby i64 ### -##################|append @ ##|set c ########################",
		"bitfield @ overflow fail set u1 2#### 2|bitop xor @ a b c|bitop and c @ @|bitop not @ @|bitop diff d @ c absent|bitop or @ c|del @"},
	"set algebra": {"sadd @ m## ### m###|sadd c m##|spop @|smove @ @ m##", "sunionstore @ @ c absent|sinterstore d# a b|sdiffstore @ @ c|sdiffstore d# c @|sunionstore @ c"},
	"zset algebra": {"zadd @ 0.## m## #.# m## ##.# m##|zadd c 0.### m## 0.# m##|sadd s m##|zadd @ inf m1#|zremrangebyrank @ 5# 5#",
		"zunionstore d## 4 a b c s|zinterstore d## 3 c b a weights 0.# 0.# #|zinterstore d## 2 a b weights 0 1|zdiffstore d# 2 @ s|" +
			"zunionstore @ 3 @ @ absent aggregate max|zunionstore d# 2 @ s aggregate count|zinterstore @ 2 c s"},
	"list": {"lpush @ ## ## ## ## e##|rpush @ ## ## ## ## e##|lpop @|rpop @ #|lset @ ## ##|lset @ -## ##|linsert @ before ## ##|linsert @ after ## ##|" +
		"lrem @ # ##|lrem @ -1 ##|lmove @ @ left right|lmove @ @ right left", "ltrim @ # -1#|lpop @ ##"},
	"stream": {"xadd @ 1-* f ##|xadd @ 1-* g ##|xadd @ maxlen 1## 1-* f #|xdel @ 1-##|xgroup create @ g 0|xreadgroup group g c# count 3 streams @ >|" +
		"xack @ g 1-## 1-## 1-##|xclaim @ g c# 0 1-## force|xnack @ g fail ids 1 1-##", "xtrim @ maxlen ##|xtrim @ maxlen ## acked|xsetid @ 1-###"},
}

func TestLargeValuesEqualFullReplay(t *testing.T) {
	for name, commands := range largeValueCommands {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(testenv.Rounds(t, 4)) {
				r, s := rand.New(rand.NewPCG(seed, 0)), newShard(t)
				s.bound = ampleBound(32 << (2 * (seed % 4)))
				limits := s.live.Config()
				limits.ListMaxListpackSize, limits.StreamNodeMaxEntries = 4, 3
				limits.HashMaxListpackEntries, limits.SetMaxListpackEntries, limits.ZSetMaxListpackEntries = 4, 4, 4
				for step := 1; step <= 1500; step++ {
					from := strings.Split(commands[0]+"|expire @ 9###", "|")
					if r.IntN(40) == 0 {
						from = strings.Split(commands[1]+"|"+commands[1]+"|rename @ @|copy @ @ replace|copy @ @ db 1 replace|move @ 1|swapdb 0 1|persist @", "|")
					}
					s.now++
					s.run(0, strings.Fields(strings.Map(func(c rune) rune {
						switch c {
						case '#':
							return '1' + r.Int32N(9)
						case '%':
							return '#'
						case '@':
							return 'a' + r.Int32N(2)
						}
						return c
					}, from[r.IntN(len(from))]))...)
					if s.commit(); step%250 == 0 {
						_, err := s.tally(t.Context(), 1<<20)
						s.must(err)
						s.check(1<<20, nil)
					}
				}
			}
		})
	}
}

func TestEmptiedValueLosesItsExpiry(t *testing.T) {
	for _, c := range [][2]string{{"hset k # $", "hdel k #"}, {"sadd k #$", "spop k"}, {"zadd k # #$", "zremrangebyscore k -inf #"}} {
		s := newShard(t)
		s.bound = ampleBound(20_000)
		s.repeat(300, c[0]+";expire k 100")
		s.repeat(300, c[1])
		s.repeat(1, c[0])
		if s.check(1<<20, nil); s.described.Expires != 0 || s.replays > 4 {
			t.Errorf("%s: %+v after the work of %.1f replays", c, s.described, s.replays)
		}
	}
}

// The primary has a member that the log never added. Storage's version must show that.
func TestMoveOfAnAbsentMemberMovesNothing(t *testing.T) {
	for _, then := range []string{"exists from", "del from"} {
		s := newShard(t)
		s.bound = ampleBound(20_000)
		s.repeat(100, "sadd from #$")
		s.unit.Add(0, bytes.Fields([]byte("SMOVE from to absent"))...)
		s.repeat(1, then)
		s.check(1<<20, nil)
	}
}

func liveHeap() int64 {
	runtime.GC()
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// diskWatch is the context of a spool.Dir, which consults it for each block. It counts those, and samples the live heap.
type diskWatch struct {
	context.Context
	calls, every int
	peak         int64
}

func (w *diskWatch) Err() error {
	if w.calls++; w.every > 0 && w.calls%w.every == 0 {
		w.peak = max(w.peak, liveHeap())
	}
	return nil
}

func TestHugeValueTakesLittleMemoryAndLinearWork(t *testing.T) {
	const budget, elements, growth = 512 << 10, 250, 6
	for name, c := range map[string]struct{ add, change, last string }{
		"stream": {"xadd k 1-* f $", "xdel k 1-?;xadd k maxlen 100000 1-* f $", "exists k"},
		"list":   {"rpush k $", "lmove k k left right;lset k ? $", "exists k"},
		"hash":   {"hset k %# $", "hdel k a?;hset k c# $", "exists k"},
		"set":    {"sadd k %#$", "spop k;sadd k c#$", "exists k"},
		"zset":   {"zadd k # %#$", "zremrangebyscore k -inf #;zadd k 1e6 c#$", "zunionstore k 1 k weights 2"},
		"string": {"append k $", "setrange k 1?00 $;setbit k 1?000 1", "exists k"},
		"ranks":  {"zadd k # %#$", "zadd k ? c#$;zremrangebyrank k 0 0;zremrangebyrank k -2 -2;zremrangebyscore k # #;expire k 100", "exists k"},
		"fields": {"append k $", "bitfield k incrby u13 1?000 1 set i64 2?111 -1", "copy k c;bitop and k k c;del c"},
	} {
		t.Run(name, func(t *testing.T) {
			var work, accesses [2]int64
			for i, n := range []int{elements, growth * elements} {
				s := newShard(t)
				s.bound = ampleBound(budget / 16)
				s.repeat(n, strings.ReplaceAll(c.add, "%", "a"))
				s.base, s.described, s.log = s.saveInPieces(), Description{Keys: 1, Digest: s.live.Digest()}, nil
				s.repeat(n, strings.ReplaceAll(c.add, "%", "b"))
				s.repeat(n/10, c.change)
				s.repeat(1, c.last+";rename k renamed;expire renamed 100")

				watch, before := &diskWatch{Context: t.Context(), every: int(accesses[0]) * growth / 30}, liveHeap()
				var err error
				work[i], err = s.tally(watch, budget)
				s.must(err)
				if accesses[i] = int64(watch.calls); i > 0 {
					size, took := s.live.MemoryUsed(), watch.peak-before
					t.Logf("a value of %d KiB took %d KiB; work %d, disk accesses %d", size>>10, took>>10, work, accesses)
					if watch.peak == 0 || took > 3*budget || size < 10*budget {
						t.Error("that is over the budget, or was not measured")
					}
				}
			}
			if most := int64(growth * 4 / 3); work[1] > most*work[0] || accesses[1] > most*accesses[0] {
				t.Errorf("%d times the data took more than %d times the work", growth, most)
			}
		})
	}
}

// saveInPieces saves the key k. It leaves a string uncompressed, as Save does with one of over 16 MiB.
func (s *shard) saveInPieces() []byte {
	ref, _ := s.live.DB(0).Lookup([]byte("k"))
	keys := NewKeys(spool.NewDir(s.t.Context(), s.t.TempDir(), spool.DefaultBlock))
	p := keyspace.Piece{Ref: ref}
	if ref.Type() == keyspace.TypeString {
		p.Total = p.Len()
	}
	s.must(keys.addPiece(0, p))
	return s.save(newKeyspace(s.t), keys.Drain())
}

func TestWhatCannotBeDividedIsRefusedWithoutRoom(t *testing.T) {
	for _, c := range []struct{ base, log, want string }{
		{"zadd secret 0 #$", "zremrangebylex secret - [1;zremrangebyrank secret 0 0", "ZREMRANGEBYRANK"},
		{"zadd secret # #$", "zrangestore other secret 1 5 byscore", "ZRANGESTORE"},
		{"sadd secret #$", "sunionstore other secret", largePart},
		{"set secret #", "bitfield secret set u8 80000000 1", "a part of a large string"},
		{`json.set secret $ [] nx;json.arrappend secret $ "` + strings.Repeat("x", 20_000) + `"`, "exists secret", "JSON document"},
	} {
		s := newShard(t)
		s.repeat(100, strings.ReplaceAll(c.base, " $ ", " . "))
		s.check(1<<30, nil)
		s.repeat(1, c.log)
		s.bound = ampleBound(64 << 10)
		_, err := s.tally(t.Context(), 1<<20)
		s.must(err)
		s.bound.HasRoom = func(int64) bool { return false }
		_, err = s.tally(t.Context(), 1<<20)
		if text := fmt.Sprint(err); !errors.Is(err, ErrNoRoom) || !strings.Contains(text, c.want) || strings.Contains(text, "secret") {
			t.Errorf("%s: %v", c.want, err)
		}
	}
}

func TestFailedPagingIsAnError(t *testing.T) {
	s := newShard(t)
	s.repeat(100, "xadd k * f $")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s.bound = ampleBound(10_000)
	s.bound.Tick = cancel
	if _, err := s.tally(ctx, 1<<20); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestInspectFindsAMemberInTwoPieces(t *testing.T) {
	s, dir := newShard(t), spool.NewDir(t.Context(), t.TempDir(), 100)
	for i := range 300 {
		s.run(0, "sadd", "k", "m"+strconv.Itoa(i))
	}
	ref, _ := s.live.DB(0).Lookup([]byte("k"))
	for copies, want := range map[int]error{1: nil, 2: rdb.ErrCorrupt} {
		keys := NewKeys(dir)
		for i := range copies {
			s.must(keys.addPiece(0, keyspace.Piece{Ref: ref, Offset: 300 * i, Total: 300 * copies}))
		}
		file := s.save(newKeyspace(t), keys.Drain())
		if _, err := Inspect(rdb.NewReader(bytes.NewReader(file), int64(len(file)), newKeyspace(t)), 1, dir, ampleBound(500)); !errors.Is(err, want) {
			t.Errorf("%d copies: %v", copies, err)
		}
	}
}
