package logslice

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/test/histories"
	"github.com/redoubtdb/redoubt/wal"
)

// shard runs commands and keeps their effects since its last snapshot.
type shard struct {
	t        *testing.T
	ks       *keyspace.Keyspace
	now      int64
	snapshot []byte
	effects  []wal.Effect
}

func newShard(t *testing.T) *shard {
	s := &shard{t: t, ks: keyspace.New(keyspace.Config{}), now: 1e12}
	t.Cleanup(s.ks.Close)
	s.save()
	return s
}

func (s *shard) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *shard) save() {
	var file bytes.Buffer
	_, err := rdb.Save(&file, s.ks, rdb.SaveOptions{})
	s.must(err)
	s.snapshot, s.effects = file.Bytes(), nil
}

func (s *shard) run(db int, words ...string) {
	var args [][]byte
	for _, w := range words {
		args = append(args, []byte(w))
	}
	cmd, err := Table().Lookup(args)
	s.must(err)
	s.now += 5
	var unit wal.Unit
	cmd.Handler(&command.Ctx{Args: args, Cmd: cmd, KS: s.ks, DB: db, Now: s.now, Level: 6, Out: &resp.Writer{}, Unit: &unit})
	if unit.Empty() {
		return
	}
	s.must(wal.EachUnit(unit.AppendTo(nil), func(effects []wal.Effect) error {
		s.effects = append(s.effects, effects...)
		return nil
	}))
}

// rebuild does what past.Source.Load does, and also returns the most keys that were in memory.
func (s *shard) rebuild(wanted *Set) (ks *keyspace.Keyspace, peak int) {
	sl := &Slice{needed: wanted.clone()}
	for _, f := range slices.Backward(s.effects) {
		s.must(sl.Prepend(f))
	}
	ks = keyspace.New(keyspace.Config{})
	_, err := rdb.Select(bytes.NewReader(s.snapshot), ks, sl.needed.Has)
	s.must(err)
	peak = ks.Len()
	replayer := command.NewReplayer(Table(), ks, nil)
	for _, f := range s.effects {
		s.must(sl.Apply(ks, replayer, f))
		peak = max(peak, ks.Len())
	}
	return ks, peak
}

func (s *shard) check(wanted *Set) (peak int) {
	s.t.Helper()
	got, peak := s.rebuild(wanted)
	defer got.Close()
	for db := range histories.DBs {
		for _, in := range []*keyspace.Keyspace{s.ks, got} {
			in.DB(db).Each(func(key []byte, _ keyspace.Ref) bool {
				have, _ := got.DB(db).KeyDigest(key)
				if want, _ := s.ks.DB(db).KeyDigest(key); wanted.Has(db, key) && have != want {
					s.t.Fatalf("key %s in database %d is %v, want %v", key, db, have, want)
				}
				return true
			})
		}
	}
	return peak
}

func TestSliceEqualsFullReplay(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			g, s := histories.Generator{Rand: r, Keys: 1 + r.IntN(4), OneIn: 150}, newShard(t)
			for i := range 700 {
				db, args := g.Next()
				if s.run(db, args...); i == 300 {
					s.save()
				}
			}
			for range 12 {
				prefix := g.Key()[:1]
				wanted := NewSet(func(name []byte) bool { return strings.HasPrefix(string(name), prefix) })
				switch r.IntN(4) {
				case 0:
					wanted.AddMatching()
				case 1:
					wanted.AddMatching(r.IntN(histories.DBs))
				}
				wanted.Add(Key{r.IntN(histories.DBs), []byte(g.Key())})
				s.check(wanted)
			}
		})
	}
}

func TestOnlyTheKeysThatMatterAreLoaded(t *testing.T) {
	for history, most := range map[string]int{
		"sadd k x":                                   1,
		"rename a tmp; rename tmp k":                 1,
		"sunionstore k a b":                          3,
		"sunionstore k a b; set k 1":                 1,
		"copy a k replace; copy b k replace":         2,
		"sunionstore a k b c; rename k other":        0,
		"smove k a m":                                1,
		"mset a 1 k 2 b 3; del c k; sadd k x":        1,
		"move a 1; swapdb 0 1; rename a k; sadd a x": 1,
		"sunionstore k a b c; flushall; sadd k x":    1,
	} {
		s := newShard(t)
		for _, key := range strings.Fields("a b c d e k") {
			s.run(0, "sadd", key, "m", key)
		}
		s.save()
		for c := range strings.SplitSeq(history, ";") {
			s.run(0, strings.Fields(c)...)
		}
		wanted := NewSet(nil)
		wanted.Add(Key{0, []byte("k")})
		if peak := s.check(wanted); peak != most {
			t.Errorf("%s: %d keys were in memory, want %d", history, peak, most)
		}
	}
}

func FuzzChange(f *testing.F) {
	for _, seed := range []string{"COPY a b DB 1 REPLACE", "SWAPDB 0 1", "MOVE a 2", "ZUNIONSTORE d 2 a b", "STATE.X", "FLUSHDB"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		sl := &Slice{needed: NewSet(func([]byte) bool { return true })}
		sl.needed.AddMatching()
		if sl.Prepend(wal.Effect{Args: bytes.Split(text, []byte(" "))}) == nil && sl.n != len(sl.change.Writes) {
			t.Errorf("%d marks for %d writes", sl.n, len(sl.change.Writes))
		}
	})
}
