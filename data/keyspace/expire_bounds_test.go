package keyspace

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// deleteDue deletes what TakeDue returns until it has no more.
func deleteDue(t *testing.T, db *DB, now int64) (keys, calls int) {
	t.Helper()
	for ; ; calls++ {
		due, more := db.TakeDue(now, nil)
		if !more {
			return keys, calls
		}
		for _, key := range due {
			if ref, ok := db.Lookup(key); !ok || ref.ExpireAt() == NoExpire || ref.ExpireAt() >= now || db.ks.Exempt(key) {
				t.Fatalf("%q is not due at %d", key, now)
			}
			db.Delete(key)
			keys++
		}
	}
}

func TestTakeDueMissesNoKey(t *testing.T) {
	long := []byte(strings.Repeat("v", inlineMax+1))
	for seed := range uint64(4) {
		rng := rand.New(rand.NewPCG(seed, 0))
		ks := New(Config{})
		key := func() []byte { return fmt.Appendf(nil, "%s%d", []string{"", "", "{tag}"}[rng.IntN(3)], rng.IntN(4000)) }
		for now := int64(1); now < 160; now++ {
			if seed > 0 && now == int64(20*seed-19) {
				ks.divideBySlot()
			}
			if ks.bySlot && now%7 == 0 {
				var exempt exemptSlots
				for first, i := rng.IntN(8000), rng.IntN(8000); i > 0; i-- {
					exempt.hidden.Add(first + i)
				}
				ks.setExempt(&exempt)
			}
			if now%5 == 0 {
				ks.Undo().Begin()
			}
			for i := 0; i < 1000 && now%80 < 35; i++ { // then the tables shrink
				db, at := ks.DB(rng.IntN(2)), now+rng.Int64N(40)
				switch rng.IntN(10) {
				case 0:
					db.SetExpire(key(), at)
				case 1:
					db.Rename(key(), key())
				case 2:
					db.CopyTo(ks.DB(1-db.id), key(), key())
				case 3:
					db.Move(ks.DB(1-db.id), key())
				case 4:
					db.Persist(key())
				case 5:
					db.SetStringExpireAt(key(), long, at, FormAuto)
				default:
					db.SetStringExpireAt(key(), long[:rng.IntN(20)], at, FormAuto)
				}
			}
			if now%5 == 0 {
				deleteDue(t, ks.DB(0), now+10) // raises the bounds
				if ks.DB(1).Flush(); !ks.Undo().Rollback() {
					t.Fatal("cannot roll back")
				}
			}
			for _, db := range ks.dbs[:2] {
				deleteDue(t, db, now)
				db.Each(func(key []byte, ref Ref) bool {
					if at := ref.ExpireAt(); at != NoExpire && at < now {
						t.Fatalf("seed %d: %q expired at %d and is left at %d", seed, key, at, now)
					}
					return true
				})
			}
			if ks.MayHaveDue(now) {
				t.Fatalf("seed %d: more is due at %d", seed, now)
			}
			ks.Reclaim()
		}
	}
}

func TestTakeDueCostFollowsTheDueKeys(t *testing.T) {
	for _, bySlot := range []bool{false, true} {
		ks := New(Config{})
		if bySlot {
			ks.divideBySlot()
		}
		db := ks.DB(0)
		for i := range 20_000 {
			db.SetStringExpireAt(fmt.Append(nil, i), nil, 1000, FormAuto)
		}
		for i := range 10 {
			db.SetExpire(fmt.Append(nil, i), 1)
		}
		if keys, calls := deleteDue(t, db, 2); keys != 10 || calls > 10 {
			t.Errorf("by slot %v: %d keys in %d calls", bySlot, keys, calls)
		}
		if due, _ := db.TakeDue(2000, nil); len(due) > 4*regionKeys {
			t.Errorf("by slot %v: one call examines %d keys", bySlot, len(due))
		}
	}
}

func TestTakeDueReturnsLongKeysSingly(t *testing.T) {
	db := New(Config{}).DB(0)
	for i := range 3 {
		db.SetStringExpireAt(fmt.Append(make([]byte, dueKeyBytes), i), nil, 1, FormAuto)
	}
	if keys, calls := deleteDue(t, db, 2); keys != 3 || calls != 3 {
		t.Errorf("%d keys in %d calls", keys, calls)
	}
}
