package keyspace

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// A large string that somebody else reads is kept without a copy, and left as it is by whatever
// changes the value. Afterwards it is the database's own.
func TestSharedStringsAreLeftAlone(t *testing.T) {
	db := New(Config{Databases: 1}).DB(0)
	key, val := []byte("k"), bytes.Repeat([]byte("a"), large.From)
	stored := func() []byte {
		ref, _ := db.Lookup(key)
		return ref.Str()
	}
	large.Share(val)
	db.SetString(key, val)
	if &stored()[0] != &val[0] {
		t.Error("it was copied")
	}
	if _, err := db.SetRange(key, 1, []byte("b")); err != nil {
		t.Fatal(err)
	}
	if _, err := db.AppendString(key, []byte("c")); err != nil {
		t.Fatal(err)
	}
	if got := stored(); val[1] != 'a' || got[1] != 'b' || got[len(got)-1] != 'c' {
		t.Errorf("shared %.3q, stored %.3q", val, got)
	}

	db.SetString(key, val)
	large.Unshare(val)
	if _, err := db.SetRange(key, 1, []byte("b")); err != nil {
		t.Fatal(err)
	}
	if &stored()[0] != &val[0] {
		t.Error("it was copied though nobody reads it any more")
	}
	db.SetString(key, val)
	if &stored()[0] == &val[0] {
		t.Error("what nobody shares was kept")
	}
}

// A large string and its copy change each by itself, also if somebody was reading it when it was copied.
func TestCopiesOfLargeStringsAreApart(t *testing.T) {
	for _, keys := range []string{"ab", "ba"} {
		db := New(Config{Databases: 1}).DB(0)
		val := make([]byte, large.From)
		large.Share(val)
		db.SetString([]byte("a"), val)
		db.CopyTo(db, []byte("a"), []byte("b"))
		large.Unshare(val)
		if _, err := db.SetRange([]byte(keys[:1]), 0, []byte("x")); err != nil {
			t.Fatal(err)
		}
		if other, _ := db.Lookup([]byte(keys[1:])); other.Str()[0] != 0 {
			t.Errorf("%s has changed with %s", keys[1:], keys[:1])
		}
	}
}

// Large elements among small ones, beside a slice.
func TestListsWithLargeElements(t *testing.T) {
	words := [][]byte{[]byte("1"), []byte("a"), []byte("b"), {}, bytes.Repeat([]byte("x"), large.From), bytes.Repeat([]byte("y"), large.From)}
	for _, w := range words {
		large.Share(w)
		defer large.Unshare(w)
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for _, limit := range []int{-2, 1, 3} {
		ks := New(Config{ListMaxListpackSize: limit})
		l, _ := ks.DB(0).ListForWrite([]byte("l"))
		var model [][]byte
		for step := range 3000 {
			w, i, side := words[rng.IntN(len(words))], rng.IntN(max(1, len(model))), rng.IntN(2)
			is := func(w []byte) func([]byte) bool { return func(e []byte) bool { return bytes.Equal(e, w) } }
			switch op := rng.IntN(6); {
			case op == 0 || len(model) == 0:
				l.Push(side == 0, w)
				model = slices.Insert(model, side*len(model), w)
			case op == 1:
				l.Insert(side == 0, model[i], w)
				model = slices.Insert(model, slices.IndexFunc(model, is(model[i]))+side, w)
			case op == 2:
				l.Set(i, w)
				model[i] = w
			case op == 3:
				l.Remove(0, w)
				model = slices.DeleteFunc(model, is(w))
			case op == 4:
				l.Rotate(true, false)
				model = append(model[1:], model[0])
			default:
				l.Drop(side == 0, 1)
				model = model[1-side : len(model)-side]
			}
			checkList(t, l)
			up, down := l.Iterate(true), l.Iterate(false)
			for j := range model {
				a, _ := up.Next()
				b, _ := down.Next()
				if l.Len() != len(model) || !bytes.Equal(a, model[j]) || !bytes.Equal(b, model[len(model)-1-j]) {
					t.Fatalf("limit %d, step %d: element %d of %d is %.5q, from the back %.5q", limit, step, j, l.Len(), a, b)
				}
			}
		}
	}
}

// Limits that would let a large element be packed with others do not make it move under its reader.
func TestLargeElementsStayInPlace(t *testing.T) {
	const huge = 1 << 29
	ks := New(Config{HashMaxListpackValue: huge, SetMaxListpackValue: huge, ZSetMaxListpackValue: huge, StreamNodeMaxBytes: huge, StreamNodeMaxEntries: huge})
	val := bytes.Repeat([]byte("ab"), large.From/2)
	h, set, z, s := ks.NewHash(), ks.NewSet(), ks.NewZSet(), ks.NewStream()
	h.Set(nil, val)
	set.Add(val)
	z.Set(val, 1)
	for _, o := range []Object{h, set, z} {
		if o.Encoding() == "listpack" || o.MemoryUsed() < large.From {
			t.Errorf("a %s is a %s of %d bytes", o.Type(), o.Encoding(), o.MemoryUsed())
		}
	}
	if z.Del(val); z.MemoryUsed() >= large.From {
		t.Errorf("an empty sorted set takes %d bytes", z.MemoryUsed())
	}
	add := func(v []byte) {
		if err := s.Add(StreamID{MS: s.LastID().MS + 1}, [][]byte{nil, v}); err != nil {
			t.Fatal(err)
		}
	}
	add(val)
	var read, block []byte
	s.Range(StreamID{}, MaxStreamID, func(e *StreamEntry) bool { e.Each(func(_, v []byte) { read = v }); return false })
	for range 200 { // the number of entries gets longer
		add(nil)
	}
	if !bytes.Equal(read, val) {
		t.Error("a stream's value has moved")
	}
	for i, change := range []func(){func() { add(nil) }, func() { s.Delete(StreamID{MS: 5}) }, func() { s.Trim(StreamTrim{MaxLen: 190}) }} {
		s.EachBlock(func(_ StreamID, b []byte) bool { block = b; return false })
		was := bytes.Clone(block)
		large.Share(block)
		if change(); !bytes.Equal(block, was) {
			t.Errorf("change %d is made in a block that is shared", i)
		}
		large.Unshare(block)
	}
}
