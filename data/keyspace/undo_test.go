package keyspace

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// bulkChanges add or remove element i of structures that are large enough to split and merge.
var bulkChanges = map[string]func(db *DB, rng *rand.Rand, i int, name []byte, add bool){
	"keys": func(db *DB, rng *rand.Rand, i int, name []byte, add bool) {
		switch {
		case rng.IntN(20_000) == 0:
			db.Flush()
		case rng.IntN(20_000) == 0:
			db.ks.Swap(0, 1)
		case db.ks.Hidden(name) && db.ks.recording != nil: // no client reaches it
		case !add:
			db.Delete(name)
		case i%2 == 0:
			db.SetString(name, name)
		default:
			h, _ := db.HashForWrite(name)
			h.SetWithExpiry(name, name, rng.Int64N(9)-1)
			db.SetExpire(name, rng.Int64N(2)-1)
		}
	},
	"hash": func(db *DB, rng *rand.Rand, _ int, name []byte, add bool) {
		if h, _ := db.HashForWrite(nil); add {
			h.SetWithExpiry(name, make([]byte, rng.IntN(20)), rng.Int64N(9)-1)
		} else {
			h.Del(name)
		}
	},
	"zset": func(db *DB, rng *rand.Rand, i int, name []byte, add bool) {
		if z, _ := db.ZSetForWrite(nil); add {
			z.Set(name, float64(i+rng.IntN(2)))
		} else {
			z.Del(name)
		}
	},
	"list": func(db *DB, rng *rand.Rand, i int, name []byte, add bool) {
		if rng.IntN(4000) == 0 {
			name = make([]byte, large.From)
		}
		switch l, _ := db.ListForWrite(nil); {
		case l.Len() == 0 || add && i%3 > 0:
			l.Push(i%2 == 0, name)
		case add:
			l.Set(rng.IntN(l.Len()), name)
		case len(name) == large.From:
			l.Remove(1, name)
		default:
			l.Drop(i%2 == 0, 1)
		}
	},
	"stream": func(db *DB, rng *rand.Rand, i int, name []byte, add bool) {
		s, _ := db.StreamForWrite(nil)
		g, _ := s.CreateGroup(nil, StreamID{}, 0)
		c, _ := g.CreateConsumer(name[:1], 0)
		if id := (StreamID{MS: uint64(i)}); add {
			_ = s.Add(StreamID{MS: s.LastID().MS + 1}, [][]byte{nil, name})
			g.Assign(id, c, rng.Int64N(100), 1)
		} else {
			g.Ack(id)
			s.Delete(s.FirstID())
		}
	},
}

func TestRollbackRestoresLargeStructures(t *testing.T) {
	for name, change := range bulkChanges {
		t.Run(name, func(t *testing.T) {
			first := testenv.Seed(t, 0)
			for seed := first; seed < first+2*uint64(testenv.Rounds(t, 1)); seed++ {
				rng, ks := rand.New(rand.NewPCG(seed, 0)), New(Config{Slots: seed%2 == 1, ListMaxListpackSize: 9, StreamNodeMaxEntries: 140})
				if moving := slot.SetOf(slot.Range{Last: 999}); ks.bySlot {
					ks.setExempt(&exemptSlots{hidden: moving, kept: moving})
				}
				write := func() {
					for range 1 + rng.IntN(3) {
						i, stride, add := rng.IntN(8000), []int{1, 7999, 37}[rng.IntN(3)], rng.IntN(5) < 3
						for range rng.IntN(4000) {
							i = (i + stride) % 8000
							change(ks.DB(0), rng, i, fmt.Append(nil, i), add)
						}
					}
				}
				for round := range 10 {
					digest, memory := ks.Digest(), ks.MemoryUsed()
					ks.Undo().Begin()
					write()
					if !ks.Undo().Rollback() || ks.Digest() != digest || ks.MemoryUsed() != memory {
						t.Fatalf("seed %d, round %d: digest %x and %d bytes, want %x and %d", seed, round, ks.Digest(), ks.MemoryUsed(), digest, memory)
					}
					checkKeyspace(t, ks)
					switch ref, _ := ks.DB(0).Lookup(nil); {
					case ref.ZSet() != nil && ref.ZSet().large != nil:
						checkTree(t, ref.ZSet().large)
					case ref.Stream() != nil:
						checkStream(t, ref.Stream())
					case ref.List() != nil:
						checkList(t, ref.List())
					}
					if round%2 == 1 {
						ks.Undo().Begin()
					}
					write()
					ks.Undo().Commit()
				}
			}
		})
	}
}

func TestRollbackLeavesSharedStringsAlone(t *testing.T) {
	ks, key, twin := New(Config{}), []byte("key"), []byte("twin")
	db, value := ks.DB(0), bytes.Repeat([]byte("v"), large.From+1)
	db.SetString(key, value)
	db.CopyTo(db, key, twin)
	before := ks.Digest()
	ks.Undo().Begin()
	_, _ = db.AppendString(key, key)
	_, _ = db.SetRange(key, 0, key)
	if !ks.Undo().Rollback() || ks.Digest() != before {
		t.Fatal("the strings differ after the rollback")
	}
	grown, _ := db.StringForWrite(key, len(value)+1)
	grown[0] = 'x'
	if ref, _ := db.Lookup(twin); !bytes.Equal(ref.Str(), value) || grown[len(value)] != 0 {
		t.Error("a later write changed the copy, or found the appended bytes")
	}
}

func TestRollbackRestoresShardState(t *testing.T) {
	ks := New(Config{})
	sha := func(name string) string { return fmt.Sprintf("%040x", name) }
	put := func(name, value string) {
		ks.Libraries().Put(name, value)
		ks.Scripts().Put(sha(name), value)
		ks.Indexes().Put(&IndexDefinition{Name: name})
		ks.Indexes().SetAlias(value, name)
		ks.SetNotifyOverride(NotifyOverride{Value: value})
		ks.Import()[name] = value
		ks.Restore().Counts[StepCreated]++
	}
	state := func() string {
		return fmt.Sprint(ks.Digest(), ks.MemoryUsed(), maps.Collect(ks.Scripts().All()), ks.Scripts().Bytes(), ks.Scripts().Clears(),
			ks.Indexes().All(), ks.Indexes().Aliases(), ks.NotifyOverride(), ks.Restore())
	}
	ks.SetImport(Import{})
	ks.SetRestore(&Restore{})
	put("a", "old")
	changes := []func(){
		func() { ks.Indexes().DeleteAlias("old") },
		func() { ks.Indexes().SetAlias("other", "a") },
		func() { put("a", "newer") },
		func() { ks.Libraries().Delete("a"); ks.Scripts().Delete(sha("a")); ks.Indexes().Delete("a") },
		func() { ks.Libraries().Clear(); ks.Scripts().Clear(); ks.SetRestore(&Restore{ID: "new"}) },
		func() { put("b", "new") },
	}
	for first := range changes {
		before := state()
		ks.Undo().Begin()
		for _, change := range changes[first:] {
			change()
		}
		libraries, indexes := ks.Libraries().Changes(), ks.Indexes().Version()
		if !ks.Undo().Rollback() || state() != before {
			t.Fatalf("from change %d: got %s, want %s", first, state(), before)
		}
		if ks.Libraries().Changes() <= libraries || ks.Indexes().Version() <= indexes {
			t.Error("derived state cannot notice the rollback")
		}
	}
	ks.Undo().Begin()
	if ks.SetOwnership(nil); ks.Undo().Rollback() || ks.Undo().Open() {
		t.Error("a change of ownership must close the log without a rollback")
	}
}

func TestTryPassesOtherPanicsOn(t *testing.T) {
	defer func() {
		if got := recover(); got != "fault" {
			t.Errorf("recovered %v", got)
		}
	}()
	_ = New(Config{}).Undo().Try(0, func() { panic("fault") })
}
