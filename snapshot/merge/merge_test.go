package merge

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/snapshot/spool"
	"github.com/redoubtdb/redoubt/test/histories"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

var table = command.NewTable(command.Data(), command.LibraryEffects(), command.ImportEffects())

// shard is a primary with its last snapshot and the units since.
type shard struct {
	t         *testing.T
	live      *keyspace.Keyspace
	now       int64
	base      []byte
	described Description
	unit      wal.Unit
	log       [][]byte
	bound     *Bound
	hasMemory func(int64) bool // nil: always

	// Of the last merge:
	passes  int
	replays float64 // its work, as a multiple of the touched keys and the log
	grew    bool    // it asked to exceed the budget
}

func newShard(t *testing.T) *shard { return &shard{t: t, live: newKeyspace(t), now: 1e12} }

func newKeyspace(t *testing.T) *keyspace.Keyspace {
	ks := keyspace.New(keyspace.Config{Databases: histories.DBs})
	t.Cleanup(ks.Close)
	return ks
}

func (s *shard) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func argsOf(words []string) (args [][]byte) {
	for _, w := range words {
		args = append(args, []byte(w))
	}
	return args
}

// run executes a client's command in the open unit.
func (s *shard) run(db int, words ...string) (reply []byte) {
	s.t.Helper()
	c := &command.Ctx{Args: argsOf(words), KS: s.live, DB: db, Now: s.now, Level: level.IndexFailures, Out: &resp.Writer{}, Unit: &s.unit}
	var err error
	c.Cmd, err = table.Lookup(c.Args)
	s.must(err)
	c.Cmd.Handler(c)
	return c.Out.B
}

// effect applies and logs an effect as it is.
func (s *shard) effect(words ...string) {
	s.t.Helper()
	s.must(command.NewReplayer(table, s.live, nil).Apply([]wal.Effect{{Args: argsOf(words)}}))
	s.unit.Add(0, argsOf(words)...)
}

func (s *shard) commit() {
	if !s.unit.Empty() {
		s.log = append(s.log, s.unit.AppendTo(nil))
		s.unit.Reset()
	}
	s.live.Reclaim()
}

func (s *shard) save(ks *keyspace.Keyspace, sections []rdb.Section) []byte {
	var file bytes.Buffer
	_, err := rdb.Save(&file, ks, rdb.SaveOptions{Sections: sections})
	s.must(err)
	return file.Bytes()
}

func (s *shard) load(file []byte) *keyspace.Keyspace {
	ks := newKeyspace(s.t)
	if file != nil {
		_, err := rdb.Load(bytes.NewReader(file), ks, rdb.LoadOptions{Size: int64(len(file))})
		s.must(err)
	}
	return ks
}

// merge returns the verified outcome of the base and the log, as a file.
func (s *shard) merge(budget int64, slots *slot.Set) ([]byte, Description, error) {
	s.commit()
	state, dir := newKeyspace(s.t), s.t.TempDir()
	defer func() {
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			s.t.Errorf("temporary files are left: %v", left)
		}
	}()
	*state.Config() = *s.live.Config()
	planned := 0
	s.grew = false
	m := New(Options{
		State: state, Table: table, Dir: spool.NewDir(s.t.Context(), dir, 4000), Budget: budget, Base: s.described, Slots: slots, Bound: s.bound,
		Progress: func(done, total int) { s.passes, planned = done, total },
		HasMemory: func(bytes int64) bool {
			s.grew = true
			return s.hasMemory == nil || s.hasMemory(bytes)
		},
	})
	defer m.Close()
	for i, payload := range s.log {
		s.must(wal.EachUnit(payload, func(unit []wal.Effect) error { return m.Log(uint64(i+1), unit) }))
	}
	if s.base != nil {
		if err := m.Base(rdb.NewReader(bytes.NewReader(s.base), int64(len(s.base)), state)); err != nil {
			return nil, Description{}, err
		}
	}
	input := m.touched.size() + m.state.Size()
	keys, err := m.Finish(s.t.Context())
	s.replays = float64(m.work) / float64(input)
	if err != nil {
		return nil, Description{}, err
	}
	defer keys.Close()
	if s.passes != planned {
		s.t.Errorf("progress ends at pass %d of %d", s.passes, planned)
	}
	err = keys.Verify()
	return s.save(state, keys.Drain()), Description{keys.Total().Keys, keys.Total().Expires, keys.Digest().Plus(state.Digest())}, err
}

// keepOnly deletes the keys of other slots.
func keepOnly(ks *keyspace.Keyspace, slots slot.Set) {
	for db := range ks.NumDBs() {
		var names [][]byte
		ks.DB(db).Stored().Each(func(name []byte, _ keyspace.Ref) bool {
			if !slots.Has(slot.Of(name)) {
				names = append(names, bytes.Clone(name))
			}
			return true
		})
		for _, name := range names {
			ks.DB(db).Delete(name)
		}
	}
}

// stateOf describes what is outside keys, most of which no digest covers. It empties ks.
func (s *shard) stateOf(ks *keyspace.Keyspace) (state string) {
	if o := ks.Ownership(); o != nil {
		state = string(o.Encode())
	}
	ks.SetOwnership(nil)
	ks.FlushAll()
	return state + string(s.save(ks, nil))
}

// check compares a merge with a full replay. A merge of all slots becomes the next base.
func (s *shard) check(budget int64, slots *slot.Set) {
	s.t.Helper()
	file, described, err := s.merge(budget, slots)
	s.must(err)
	got, want := s.load(file), s.load(s.base)
	replayer := command.NewReplayer(table, want, nil)
	for _, payload := range s.log {
		s.must(wal.EachUnit(payload, replayer.Apply))
	}
	if slots != nil {
		keepOnly(want, *slots)
	} else {
		s.base, s.described, s.log = file, described, nil
	}
	if got.Digest() != want.Digest() || described.Digest != want.Digest() {
		s.t.Fatalf("budget %d: the merge has %d keys and digest %v, and claims %v; a replay has %d and %v",
			budget, got.Len(), got.Digest(), described.Digest, want.Len(), want.Digest())
	}
	if version := fmt.Sprintf("REDIS%04d", rdb.VersionFor(want.HasExpiringFields())); !bytes.HasPrefix(file, []byte(version)) {
		s.t.Fatalf("the file begins with %.9s, want %s", file, version)
	}
	if got, want := s.stateOf(got), s.stateOf(want); got != want {
		s.t.Fatalf("budget %d: the state outside keys is\n%q, want\n%q", budget, got, want)
	}
}

// In these, each # is one of a few numbers. Keys that begin with "own" are linked to no others.
var (
	moreCommands = strings.Split(`sort E:# by own-* get own-* store L:#|set own-v# #|set own:# # px 300|append own:## x|mset own:# a own:## b|`+
		`del own:# own:## S:#|move own:# 1|hsetex own-h# px 900 fields 1 f# v|lmove own-l# own-l# left right|rpush own-l# # #|`+
		`json.set J:# $ {"a":[#]}|json.arrappend J:# $.a #|json.mset J:# $.b # J:# $.c #|copy J:# J:# replace|json.set own-j## $ [#]|`+
		`xadd own-x## idmp p i# * f v|xgroup create own-x## g 0|xreadgroup group g c# streams own-x## >|`+
		`geoadd Z:# # # p#|geosearchstore Z:# Z:# fromlonlat 1 1 byradius 300 km|georadius Z:# 1 1 300 km store Z:#|`+
		`msetex 2 S:# a S:# b keepttl|msetnx S:# a own:## b|renamenx S:# S:#|lmpop 2 L:# L:# left|zmpop 2 Z:# Z:# min`, "|")
	stateEffects = strings.Split(`STATE.ADDSCRIPT return(#)|STATE.ADDSCRIPT return(##)|STATE.FLUSHSCRIPTS|STATE.NOTIFY KEA #|STATE.SETINDEX i# SCHEMA f# TAG|`+
		`STATE.R client-####reply|STATE.R client-###0reply session#|STATE.AGEREPLIES|STATE.DROPINDEX i#|STATE.RESTORE {"id":"#"}|STATE.MIGRATE|IMPORT BEGIN|FUNCTION DELETE lib#`, "|")
)

func (s *shard) randomStep(g histories.Generator, sharded bool) {
	r := g.Rand
	if !sharded { // the commands reach hidden keys, which must not be found expired
		s.now += 5
	}
	pick := func(from []string) []string {
		return strings.Fields(strings.Map(func(c rune) rune {
			if c == '#' {
				return '0' + r.Int32N(4)
			}
			return c
		}, from[r.IntN(len(from))]))
	}
	switch n := r.IntN(100); {
	case n < 3:
		s.effect(pick(stateEffects)...)
	case n < 4:
		s.effect("FUNCTION", "LOAD", fmt.Sprintf("#!lua name=lib%d\nredis.register_function('f%[1]d', function() return %d end)", r.IntN(4), r.Int()))
	case n < 5 && s.live.Import() != nil:
		s.effect(pick([]string{"IMPORT APPLY source# ##", "IMPORT END"})...)
	case n < 8 && sharded:
		s.effect("STATE.SLOTS", fmt.Sprintf(`{"shard":0,"version":%d,"claims":[],"moves":[{"slots":"0-%d","source":1,"phase":%q}]}`,
			1+len(s.log), 1+r.IntN(16000), pick([]string{"ready", "ready", "acquired"})[0]))
	case n < 10:
		if _, dump, _ := bytes.Cut(s.run(0, "dump", g.Key()), []byte("\r\n")); len(dump) > 0 {
			s.run(0, "restore", g.Key(), "0", string(dump[:len(dump)-2]), "replace")
		}
	case n < 45:
		s.run(r.IntN(histories.DBs), pick(moreCommands)...)
	default:
		db, words := g.Next()
		s.run(db, words...)
	}
	if r.IntN(3) > 0 { // otherwise the unit continues, as a transaction's or a script's does
		s.commit()
	}
}

func TestMergeEqualsFullReplay(t *testing.T) { mergeRandomHistories(t, nil) }

// With the least Bound, nearly every value is large.
func TestBoundedMergeEqualsFullReplay(t *testing.T) { mergeRandomHistories(t, ampleBound(16)) }

func mergeRandomHistories(t *testing.T, b *Bound) {
	for seed := range uint64(testenv.Rounds(t, 15)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r, s := rand.New(rand.NewPCG(seed, 0)), newShard(t)
			s.bound = b
			g := histories.Generator{Rand: r, Keys: 1 + r.IntN(8), OneIn: 40 << r.IntN(5)}
			memory := rand.New(rand.NewPCG(seed, 1))
			s.hasMemory = func(int64) bool { return memory.Uint64N(3) < seed%4 } // from never to always
			for _, steps := range []int{600, 20, 300, 0, 100} {
				for range steps {
					s.randomStep(g, seed%3 == 0)
				}
				if r.IntN(4) == 0 {
					s.check(1000<<r.IntN(6), new(slot.SetOf(slot.Range{First: 3000, Last: 11000})))
				}
				s.check(1000<<r.IntN(6), nil)
			}
		})
	}
}

func TestPassesFollowTheTouchedData(t *testing.T) {
	const keys, size, budget = 200, 5000, 100_000
	const many = keys * size / budget
	for history, want := range map[string][2]int{
		"get old#":                            {1, 1},
		"append old0 x":                       {1, 1},
		"append old# x":                       {many, 4 * many},
		"setrange new# 5000 x":                {many, 8 * many}, // far larger than its log
		"setrange tmp 5000 x;rename tmp new#": {many, 4 * many},
		"copy old0 new#":                      {many, 4 * many},
		"rename old# new#":                    {many, 6 * many},
		"setrange huge #0000 x":               {1, 1},
	} {
		t.Run(history, func(t *testing.T) {
			s := newShard(t)
			s.hasMemory = func(int64) bool { return false }
			for i := range keys {
				s.run(0, "set", fmt.Sprint("old", i), noise(size))
			}
			s.check(1<<30, nil)
			for i := range keys {
				for c := range strings.SplitSeq(strings.ReplaceAll(history, "#", strconv.Itoa(i)), ";") {
					s.run(0, strings.Fields(c)...)
				}
			}
			if s.check(budget, nil); s.passes < want[0] || s.passes > want[1] {
				t.Errorf("%d passes, want %d to %d", s.passes, want[0], want[1])
			}
		})
	}
}

func noise(size int) string {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return string(b)
}

func TestValuesLargerThanBuffers(t *testing.T) {
	s, part := newShard(t), noise(100_000)
	for i := range 4 {
		n := strconv.Itoa(i)
		for _, words := range [][]string{
			{"append", "string", part}, {"rpush", "list", part}, {"sadd", "set", part + n}, {"zadd", "zset", n, part + n},
			{"hset", "hash", n, part}, {"hsetex", "fields", "ex", "900", "fields", "1", n, part},
			{"xadd", "stream", "*", "f", part}, {"xadd", "idmp", "idmp", "p", n, "*", "f", part},
			{"json.merge", "json", "$", fmt.Sprintf(`{"%d":"%x"}`, i, part)},
		} {
			s.run(0, words...)
			s.run(0, "expire", words[1], "900")
		}
	}
	s.run(0, "xgroup", "create", "stream", "g", "0")
	s.run(0, "xreadgroup", "group", "g", "c", "streams", "stream", ">")
	s.check(1<<30, nil)
	s.check(1<<30, nil) // copies them
	s.run(0, "swapdb", "0", "1")
	if s.check(500_000, nil); s.described.Keys != 9 {
		t.Errorf("%d keys", s.described.Keys)
	}
}

func TestEffectWithUnknownKeysSeesAllKeys(t *testing.T) {
	s := newShard(t)
	for i := range 50 {
		s.run(0, "sadd", "ids", fmt.Sprint(i))
		s.run(0, "set", fmt.Sprint("weight", i), fmt.Sprint(-i))
	}
	s.check(500, nil)
	s.effect("SORT", "ids", "BY", "weight*", "STORE", "sorted")
	s.check(500, nil)
}

func TestBadEffectNamesItsEntry(t *testing.T) {
	for _, bad := range []string{"NOSUCH k", "LPUSH k v", "MSET a 1 b", "DEL", "STATE.NOSUCH", "IMPORT END", "SWAPDB 0 99", "RENAME absent k"} {
		s := newShard(t)
		s.run(0, "set", "k", "v")
		s.commit()
		s.unit.Add(0, bytes.Fields([]byte(bad))...)
		if _, _, err := s.merge(1, nil); !errors.Is(err, command.ErrBadEffect) || !strings.Contains(err.Error(), "entry 2") {
			t.Errorf("%s: %v", bad, err)
		}
	}
}

func TestBaseMustMatchItsDescription(t *testing.T) {
	for _, log := range []string{"get k", "set k new", "flushall"} {
		for what, spoil := range map[string]func(*Description){
			"digest": func(d *Description) { d.Digest[9]++ }, "keys": func(d *Description) { d.Keys++ }, "expires": func(d *Description) { d.Expires++ },
		} {
			s := newShard(t)
			s.run(0, "set", "k", "v")
			s.check(1000, nil)
			s.run(0, strings.Fields(log)...)
			spoil(&s.described)
			if _, _, err := s.merge(1000, nil); !errors.Is(err, ErrMismatch) {
				t.Errorf("wrong %s, then %s: %v", what, log, err)
			}
		}
	}
}

func TestInspectFindsDuplicates(t *testing.T) {
	s, dir := newShard(t), spool.NewDir(t.Context(), t.TempDir(), 100)
	for i := range 300 {
		s.run(0, "set", fmt.Sprint(i), "v")
	}
	ref, _ := s.live.DB(0).Lookup([]byte("7"))
	for db, want := range []error{rdb.ErrCorrupt, nil} {
		again := NewKeys(dir)
		s.must(again.Add(db, ref))
		file := s.save(s.live, again.Drain())
		for _, expected := range []int{301, InspectInMemory + 1} {
			if _, err := Inspect(rdb.NewReader(bytes.NewReader(file), int64(len(file)), newKeyspace(t)), expected, dir, nil); !errors.Is(err, want) {
				t.Errorf("a copy in database %d, with room for %d keys: %v", db, expected, err)
			}
		}
	}
}
