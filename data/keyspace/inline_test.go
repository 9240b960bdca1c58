package keyspace

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var inlineTypes = []Type{TypeHash, TypeSet, TypeZSet, TypeList, TypeJSON}

// collectionAt returns the value at key, which it creates with a type if the key is absent. It is nil for a string.
func collectionAt(db *DB, key []byte, typ Type) (o Object) {
	if ref, ok := db.Lookup(key); ok {
		return ref.Object()
	}
	switch typ {
	case TypeHash:
		o, _ = db.HashForWrite(key)
	case TypeSet:
		o, _ = db.SetForWrite(key)
	case TypeZSet:
		o, _ = db.ZSetForWrite(key)
	case TypeList:
		o, _ = db.ListForWrite(key)
	default:
		o = db.ks.NewJSON(jsondoc.Empty(jsondoc.Object))
		db.SetObject(key, o)
	}
	return o
}

func addElement(o Object, e []byte) {
	switch o := o.(type) {
	case *Hash:
		o.Set(e, e[o.Len()%len(e):][:1])
	case *Set:
		o.Add(e)
	case *ZSet:
		o.Set(e, float64(o.Len()*len(e)))
	case *List:
		o.Push(true, e)
	case *JSON:
		o.Change(func(root jsondoc.Editor) { root.Set(jsondoc.Pointer{jsondoc.Name(string(e))}, jsondoc.NewInt(1)) })
	}
}

func removeElement(o Object, e []byte) {
	switch o := o.(type) {
	case *Hash:
		o.Del(e)
	case *Set:
		o.Remove(e)
	case *ZSet:
		o.Del(e)
	case *List:
		o.Remove(1, e)
	case *JSON:
		o.Change(func(root jsondoc.Editor) { root.Delete(nil, jsondoc.Name(string(e))) })
	}
}

// randomUnit changes keys, and values through objects that it has looked up earlier. It returns what it has read.
func randomUnit(ks *Keyspace, rng *rand.Rand, keys int) (seen []byte) {
	name := func() []byte {
		i := rng.IntN(keys)
		return fmt.Appendf(nil, "%0*d", []int{1, 1, 1, 20, 200, 1010}[i%6], i)
	}
	element := func() []byte { return fmt.Appendf(nil, "%0*d", []int{1, 1, 1, 60}[rng.IntN(4)], 1<<rng.IntN(40)) }
	var held []Object
	abort := rng.IntN(4) == 0
	if abort {
		ks.Undo().Begin()
	}
	for range 1 + rng.IntN(2*keys) {
		db, other, key := ks.DB(rng.IntN(2)), ks.DB(rng.IntN(2)), name()
		if o := collectionAt(db, key, inlineTypes[rng.IntN(len(inlineTypes))]); o != nil {
			held = append(held, o)
		} else {
			db.Delete(key)
			continue
		}
		o := held[rng.IntN(len(held))]
		switch ref, _ := db.Lookup(key); rng.IntN(24) {
		case 0:
			db.Delete(key)
		case 1:
			db.SetString(key, element())
		case 2:
			db.Rename(key, name())
		case 3:
			db.CopyTo(other, key, name())
		case 4:
			db.Move(other, key)
		case 5, 6:
			db.SetExpire(key, rng.Int64N(3)-1)
		case 7:
			if ks.Swap(0, 1); rng.IntN(4*keys) == 0 {
				db.Flush()
			}
		case 8:
			if h := ref.Hash(); h != nil {
				h.SetExpire(element(), 5)
			}
		case 9:
			ref.Keep()
		case 10:
			db.Release(ref)
		case 11:
			if !abort { // a rollback does not restore usage
				ks.SetIdleSeconds(ref, rng.Int64N(100))
			}
		case 12, 13, 14, 15:
			removeElement(o, element())
		case 16, 17, 18:
			for range 1 + rng.IntN(20) {
				addElement(o, element())
			}
		}
		if ref, ok := db.Lookup(key); ok {
			seen = fmt.Appendln(seen, ref.Encoding(), ref.Usage(), o.Len())
		}
	}
	seen = fmt.Append(seen, ks.Digest())
	if abort {
		ks.Undo().Rollback()
	}
	return seen
}

func TestInlineCollectionsBehaveLikeBoxes(t *testing.T) {
	first := testenv.Seed(t, 0)
	for seed := first; seed < first+6*uint64(testenv.Rounds(t, 1)); seed++ {
		cfg := Config{Databases: 2, ListMaxListpackSize: 30, SetMaxListpackEntries: 30, ZSetMaxListpackEntries: 30}
		boxes := New(cfg)
		cfg.InlineCollections = true
		inline, keys := New(cfg), []int{4, 12, 150}[seed%3]
		for unit := range uint64(1200 / keys) {
			got, want := randomUnit(inline, rand.New(rand.NewPCG(seed, unit)), keys), randomUnit(boxes, rand.New(rand.NewPCG(seed, unit)), keys)
			if !bytes.Equal(got, want) {
				t.Fatalf("seed %d, unit %d: read\n%s\nwant\n%s", seed, unit, got, want)
			}
			if seed%2 == 1 && unit > 3 { // the first one divides the tables by slot, with handles lent
				a, b := inline.BeginChecksum(slot.All()), boxes.BeginChecksum(slot.All())
				a.Step(2000)
				inline.Reclaim()
				got, _ := a.Step(math.MaxInt32)
				if want, _ := b.Step(math.MaxInt32); got != want {
					t.Fatalf("seed %d, unit %d: the checksums differ", seed, unit)
				}
			}
			if checkKeyspace(t, inline); inline.Digest() != boxes.Digest() {
				t.Fatalf("seed %d, unit %d: the digests differ", seed, unit)
			}
		}
	}
}

func TestSmallCollectionsHaveNoBoxes(t *testing.T) {
	for _, typ := range inlineTypes {
		ks, a, b := New(Config{InlineCollections: true}), []byte("a"), []byte("b")
		db := ks.DB(0)
		expect := func(after string, boxes int) {
			t.Helper()
			if checkKeyspace(t, ks); db.pins.n+ks.DB(1).pins.n != boxes {
				t.Fatalf("%v after %s: want %d boxes", typ, after, boxes)
			}
		}
		lookup := func() Ref { ref, _ := db.Lookup(a); return ref }
		addElement(collectionAt(db, a, typ), a)
		size := lookup().MemoryUsed()
		if expect("a write", 0); lookup().MemoryUsed() != size {
			t.Errorf("%v: %d bytes before Reclaim, %d after", typ, size, lookup().MemoryUsed())
		}
		db.SetExpire(a, 5)
		expect("SetExpire", 0)
		db.Rename(a, b)
		expect("Rename", 0)
		db.CopyTo(db, b, a)
		expect("CopyTo", 0)
		db.Move(ks.DB(1), b)
		expect("Move", 0)
		aside := New(Config{}).NewDB()
		db.Move(aside, a)
		expect("a move to another keyspace", 0)
		db.Adopt(aside, a, NoExpire)
		expect("Adopt", 0)
		batch := db.NewBatch()
		batch.AddObject(b, lookup().Object().clone(&batch.account), 5)
		db.Take(batch, false)
		expect("Take", 0)

		kept := lookup().Keep()
		expect("Keep", 1)
		addElement(lookup().Object(), b)
		db.Release(lookup())
		if expect("Release", 0); kept.Len() != 2 {
			t.Errorf("%v: the kept value has %d elements", typ, kept.Len())
		}
	}
}

func TestInlineCollectionsNeedNoAllocations(t *testing.T) {
	for _, typ := range []Type{TypeHash, TypeSet, TypeZSet, TypeList} {
		ks, key := New(Config{InlineCollections: true}), []byte("key")
		db, elements := ks.DB(0), bytes.Fields([]byte("1 100000 10000000000 1"))
		db.SetString(nil, nil) // keeps the arena's region
		if n := testing.AllocsPerRun(10, func() {
			for _, e := range elements {
				addElement(collectionAt(db, key, typ), e)
				ks.Reclaim()
				collectionAt(db, key, typ).Len()
				ks.Reclaim()
			}
			db.Delete(key)
		}); n > 0 {
			t.Errorf("%v: %v allocations", typ, n)
		}
	}
}

// A node's dump pauses in a value while other units run, which may read, sort or index it.
func TestPausedWalkKeepsItsValue(t *testing.T) {
	for _, inline := range []bool{false, true} {
		ks, key := New(Config{InlineCollections: true}), []byte("a")
		if addElement(collectionAt(ks.DB(0), key, TypeHash), key); inline {
			ks.Reclaim()
		}
		ks.DB(0).Each(func(_ []byte, ref Ref) bool {
			value, _ := ref.Hash().Get(key)
			ref, _ = ks.DB(0).Lookup(key)
			ref.Keep()
			for _, other := range []string{"b", "c", "d"} {
				ks.Reclaim()
				addElement(collectionAt(ks.DB(0), []byte(other), TypeHash), []byte(other))
			}
			if string(value) != "a" {
				t.Errorf("the value has become %q", value)
			}
			return false
		})
		checkKeyspace(t, ks)
	}
}

func TestLongStringsAreOverwrittenInPlace(t *testing.T) {
	ks, key, value := New(Config{}), []byte("key"), bytes.Repeat([]byte("v"), 8192)
	db := ks.DB(0)
	if n := testing.AllocsPerRun(10, func() {
		db.SetStringExpireAt(key, value, 5, FormAuto)
		db.SetString(key, value[:8000])
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
	if grown, _ := db.StringForWrite(key, 8001); grown[8000] != 0 || db.Expires() != 0 {
		t.Error("the former value or expiry is left")
	}
	before := ks.Digest()
	ks.Undo().Begin()
	db.SetString(key, value)
	if ks.Undo().Rollback(); ks.Digest() != before {
		t.Error("the string differs after a rollback")
	}
	checkKeyspace(t, ks)
}
