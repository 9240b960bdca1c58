package keyspace

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/internal/mem/arena"
)

func TestDefragmentationChangesOnlyAddresses(t *testing.T) {
	for _, bySlot := range []bool{false, true} {
		ks, rng := New(Config{Slots: bySlot, Databases: 2, InlineCollections: true}), rand.New(rand.NewPCG(1, 0))
		state := func() (all []string) {
			for _, db := range ks.dbs {
				db.Each(func(key []byte, ref Ref) bool {
					all = append(all, fmt.Sprint(string(key), ref.Usage()))
					return true
				})
			}
			return append(all, fmt.Sprint(ks.Digest(), ks.MemoryUsed()))
		}
		var sweep ArenaSweep
		var p arena.Progress
		for round := range 12 {
			for i := range 6000 {
				db, key := ks.DB(i%2), fmt.Append(nil, i)
				switch n := rng.IntN(100); {
				case n < 30:
					db.Delete(key)
				case n < 32:
					db.SetString(key, make([]byte, inlineMax+1))
				case n < 45:
					if h, err := db.HashForWrite(key); err == nil {
						h.Set(fmt.Append(nil, round), key)
					}
					ks.Reclaim()
				case n < 80:
					db.SetStringExpireAt(key, slices.Repeat(key, 20*(round%4)), []int64{NoExpire, 1 << 40}[n%2], FormAuto)
				}
			}
			before := state()
			for range rng.IntN(40) {
				sweep.Step(ks, &p)
			}
			if round%4 == 3 {
				p.Refused += ks.MoveAllRecords().Refused
			}
			if checkKeyspace(t, ks); !slices.Equal(state(), before) {
				t.Fatalf("round %d changed the data or its order", round)
			}
			if ks.Swap(0, 1); round == 5 {
				ks.FlushAll()
			}
		}
		if p.Moved == 0 || p.Refused > 0 {
			t.Errorf("%+v", p)
		}
	}
}

func TestNothingMovesDuringAPassOverAllKeys(t *testing.T) {
	ks := New(Config{InlineCollections: true})
	ks.DB(0).SetString([]byte("k"), nil)
	ks.DB(0).Each(func([]byte, Ref) bool {
		if p := ks.MoveAllRecords(); p.Moved > 0 {
			t.Errorf("%+v", p)
		}
		return true
	})
}

func TestNothingMovesWhileTheUndoLogIsOpen(t *testing.T) {
	ks := New(Config{})
	for i := range 1000 {
		ks.DB(0).SetString(fmt.Append(nil, i), make([]byte, 500))
	}
	for i := range 500 {
		ks.DB(0).Delete(fmt.Append(nil, 2*i))
	}
	ks.Reclaim()
	want := ks.Digest()
	ks.Undo().Begin()
	ks.DB(0).Delete([]byte("1"))
	p := ks.MoveAllRecords()
	for sweep := (ArenaSweep{}); sweep.Step(ks, &p); {
	}
	if p.Moved > 0 || !ks.Undo().Rollback() || ks.Digest() != want {
		t.Errorf("%+v, digest %v, want %v", p, ks.Digest(), want)
	}
}
