package merge

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/snapshot/spool"
	"github.com/redoubtdb/redoubt/wal"
)

// deferLog applies the shard's log in one pass, and returns its deferrer and the number of its files.
func (s *shard) deferLog() (_ *deferrer, files int) {
	s.t.Helper()
	ks, dir := newKeyspace(s.t), s.t.TempDir()
	m := New(Options{Table: table, Dir: spool.NewDir(context.Background(), dir, 16<<10), Budget: 1 << 20, Bound: s.bound})
	d := newDeferrer(m, ks, command.NewReplayer(table, ks, nil), true)
	s.t.Cleanup(d.close)
	for _, payload := range s.log {
		s.must(wal.EachUnit(payload, func(unit []wal.Effect) (err error) {
			for _, f := range unit {
				err = errors.Join(err, d.apply(f), d.check())
			}
			return err
		}))
	}
	s.must(d.confirm())
	entries, err := os.ReadDir(dir)
	s.must(err)
	return d, len(entries)
}

func TestRepeatedEffectsKeepValuesOnDisk(t *testing.T) {
	for _, c := range []struct {
		fill, log string
		whole     bool
	}{
		{"zadd k # #$", "zremrangebyrank k 0 9;zadd k # new", false},
		{"zadd k # #$", "zremrangebyrank k 0 0;zpopmax k 9;zadd k # new", false},
		{"append k $", "bitfield k incrby u7 1?999 1;bitop not tmp k;rename tmp k", false},
		{"append k $", "copy k other replace;append other x", false},
		{"hset k # $", "copy k other;hdel k #;del other", false},
		{"sadd k #$;sadd few #", "sunionstore other k few;sinterstore other other k;sdiffstore other k few", false},
		{"zadd k # #$", "zunionstore other 2 k other;zrangestore top k 0 9 rev", false},
		{"sadd k #$;set small x", "bitop not k small", false},
		{"sadd k #$;geoadd small 1 1 x", "geosearchstore k small frommember x byradius 1 km", false},
		{"sadd k #$;sadd few 1$", "sinterstore other k few", true},
		{"zadd k # #$", "zrangestore top k 0 0", true},
	} {
		t.Run(c.log, func(t *testing.T) {
			s := newShard(t)
			s.bound = ampleBound(20_000)
			s.repeat(60, c.fill+";expire k 100")
			s.repeat(mostScans+1, c.log)
			if d, files := s.deferLog(); d.created == 0 || len(d.whole) > 0 != c.whole || files > 6 {
				t.Errorf("of %d deferred values, %d were loaded, and %d files remain", d.created, len(d.whole), files)
			}
			s.check(1<<20, nil)
		})
	}
}

// Neither the sample nor the count shows that these two removals delete the key.
func TestSortedSetEmptiedByRankAndScore(t *testing.T) {
	for _, then := range []string{
		"exists k", "zadd k 1 new", "rpush k x", "zadd k 1 new;zrangestore other k 0 1 byscore", "zadd k 1 new;copy k other;del k",
		"swapdb 0 1;zadd k 1 a 2 b;move k 1;swapdb 0 1;zremrangebyrank k 1 -1;zremrangebyscore k 1 1",
		"swapdb 0 1;zadd k 1 a 500 b;move k 1;del k;swapdb 0 1;zremrangebyscore k 0 200",
		"swapdb 0 1;set k x;move k 1;rpush k x",
	} {
		s := newShard(t)
		s.bound = ampleBound(20_000)
		s.repeat(200, "zadd k # #$;expire k 100")
		s.check(1<<20, nil)
		s.repeat(1, "zremrangebyrank k 0 189;zremrangebyscore k 190 inf;"+then)
		s.check(1<<20, nil)
	}
}

// Fields of an odd width cross most offsets, but must not keep the string from being divided.
func TestArrayOfFieldsIsDivided(t *testing.T) {
	s := newShard(t)
	s.bound = ampleBound(1000)
	s.bound.HasRoom = func(bytes int64) bool { return bytes < 1100 }
	for i := range 2000 {
		s.run(0, "bitfield", "k", "incrby", "u61", "#"+strconv.Itoa(i), "-3")
	}
	s.commit()
	d, _ := s.deferLog()
	ref, _ := d.ks.DB(0).Lookup([]byte("k"))
	s.must(d.valueOf(ref).(*deferredString).settle())
}

func TestMalformedEffectOnALargeValueIsBad(t *testing.T) {
	for effect := range strings.SplitSeq("bitfield s set u8 0 1 get u64 0|bitfield s set u8 0 x|bitfield s set u8 -1 1|bitfield s set u8 4294967290 1|"+
		"bitfield s set u8 0 1 overflow x|bitfield s set u8 0|bitfield z set u8 0 1|zremrangebyrank z 0 x|zremrangebyrank s 0 1|bitop not d s s|"+
		"bitop or d s z|copy s s db 0 replace|copy s d db 9999 replace|sunionstore d z|zunionstore d 2 z s|zunionstore d 1 z weights x|"+
		"zrangestore d s 0 1|zrangestore d z 0 1 x", "|") {
		s := newShard(t)
		s.bound = ampleBound(2000)
		s.repeat(10, "append s $;zadd z # #$")
		s.unit.Add(0, argsOf(strings.Fields(effect))...)
		if _, _, err := s.merge(1<<20, nil); !errors.Is(err, command.ErrBadEffect) {
			t.Errorf("%s: %v", effect, err)
		}
	}
}

// A full leaderboard is trimmed after each new score.
func TestTrimmingAfterEachWriteTakesLinearWork(t *testing.T) {
	const growth = 8
	var work [2]int64
	for i, n := range []int{400, growth * 400} {
		s, r := newShard(t), rand.New(rand.NewPCG(1, 1))
		s.bound = ampleBound(4 << 10)
		for score := range 4 * n {
			s.run(0, "zadd", "k", strconv.Itoa(score+r.IntN(n)), strconv.Itoa(r.IntN(4*n)))
			s.run(0, "zremrangebyrank", "k", "0", strconv.Itoa(-n-1))
			s.commit()
		}
		d, _ := s.deferLog()
		if work[i] = d.m.work; work[i] == 0 || len(d.whole) > 0 {
			t.Fatal("the value was in memory")
		}
		s.check(1<<20, nil)
	}
	if work[1] > 2*growth*work[0] {
		t.Errorf("%d times the data took the work from %d to %d", growth, work[0], work[1])
	}
}
