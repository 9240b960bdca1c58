package keyspace

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestBatch: keys that come in batches are what they are when they are written one by one.
func TestBatch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		one, ks := New(Config{}), New(Config{Slots: rapid.Bool().Draw(t, "slots"), InlineCollections: rapid.Bool().Draw(t, "inline")})
		all := rapid.IntRange(0, 3000).Draw(t, "keys")
		expected := rapid.SampledFrom([]int{0, all / 2, all, 10 * all, 30_000}).Draw(t, "expected")
		ks.DB(0).Expect(expected, expected)
		b := ks.DB(0).NewBatch()
		for i := range all {
			key, at := fmt.Append(nil, "key", i), NoExpire
			if i%3 == 0 {
				at = int64(i)
			}
			switch i % 50 {
			default:
				value := bytes.Repeat([]byte("v"), i%100)
				b.AddString(key, value, at)
				one.DB(0).SetStringExpireAt(key, value, at, FormAuto)
			case 1:
				value := make([]byte, inlineMax+i%2)
				b.AddString(key, value, at)
				one.DB(0).SetStringExpireAt(key, value, at, FormAuto)
			case 2:
				h, o := b.NewHash(), one.NewHash()
				for j := range i % 700 {
					h.Set(fmt.Append(nil, j), key)
					o.Set(fmt.Append(nil, j), key)
				}
				b.AddObject(key, h, at)
				one.DB(0).SetObject(key, o)
				one.DB(0).SetExpire(key, at)
			case 3:
				z, o := b.NewZSet(), one.NewZSet()
				for j := range i % 200 {
					z.Set(fmt.Append(nil, j), float64(-j))
					o.Set(fmt.Append(nil, j), float64(-j))
				}
				b.AddObject(key, z, at)
				one.DB(0).SetObject(key, o)
				one.DB(0).SetExpire(key, at)
			case 4, 5:
				var c, o Object = b.NewList(), one.NewList()
				if i%50 == 5 {
					c, o = b.NewSet(), one.NewSet()
				}
				for j := range i % 150 {
					e := fmt.Appendf(nil, "%0*d", i%9, j)
					addElement(c, e)
					addElement(o, e)
				}
				b.AddObject(key, c, at)
				one.DB(0).SetObject(key, o)
				one.DB(0).SetExpire(key, at)
			}
			if b.Len() == 100 {
				ks.DB(0).Take(b, false)
			}
		}
		ks.DB(0).Take(b, false)
		ks.DB(0).Fit()
		checkKeyspace(t, ks)
		if ks.Digest() != one.Digest() || ks.Len() != one.Len() || ks.DB(0).Expires() != one.DB(0).Expires() {
			t.Fatalf("%d keys, %d expire; one by one %d, %d", ks.Len(), ks.DB(0).Expires(), one.Len(), one.DB(0).Expires())
		}
		if got, want := ks.DB(0).mem, one.DB(0).mem; got > want {
			t.Fatalf("%d bytes, one by one %d", got, want)
		}
	})
}

// TestTakeFindsWhatIsThere: a batch cannot replace a key unless it is to.
func TestTakeFindsWhatIsThere(t *testing.T) {
	ks := New(Config{})
	ks.DB(0).SetString([]byte("there"), []byte("old"))
	b := ks.DB(0).NewBatch()
	b.AddString([]byte("there"), []byte("new"), NoExpire)
	if key, found := ks.DB(0).Take(b, false); !found || string(key) != "there" {
		t.Errorf("%q, %v", key, found)
	}
	if ref, _ := ks.DB(0).Lookup([]byte("there")); string(ref.Str()) != "old" {
		t.Errorf("replaced by %q", ref.Str())
	}
	b.Clear()
	b.AddAbsent([]byte("there"))
	if _, found := ks.DB(0).Take(b, false); !found {
		t.Error("a key that should be absent was not found")
	}
	b.Clear()
	b.AddString([]byte("there"), []byte("new"), NoExpire)
	if _, found := ks.DB(0).Take(b, true); found {
		t.Error("not replaced")
	}
	if ref, _ := ks.DB(0).Lookup([]byte("there")); string(ref.Str()) != "new" {
		t.Errorf("still %q", ref.Str())
	}
	checkKeyspace(t, ks)
}

// TestFiller fills sorted sets in every order.
func TestFiller(t *testing.T) {
	testenv.Extended(t)
	for _, n := range []int{129, 200, 31 * 31, 31*31 + 1, 31*31*31 + 5, 50_000} {
		order := make([]int, n)
		for _, o := range []struct {
			name string
			at   func(i int) int
		}{
			{"up", func(i int) int { return i }},
			{"down", func(i int) int { return n - 1 - i }},
			{"up, then not", func(i int) int { return i ^ i>>6&1 }},
			{"mixed", func(i int) int { return order[i] }},
		} {
			copy(order, rand.New(rand.NewPCG(1, uint64(n))).Perm(n))
			ks := New(Config{})
			b := ks.DB(0).NewBatch()
			f := b.FillZSet(n)
			e := b.NewElements()
			model := map[string]float64{}
			for i := range n {
				j := min(o.at(i), n-1)
				name, score := fmt.Sprintf("m%06d", j), float64(j/3-5)
				if _, twice := model[name]; twice {
					continue
				}
				model[name] = score
				e.AddScored([]byte(name), score)
				if e.Len() == 100 {
					if name, found := f.Take(e); found {
						t.Fatalf("%q twice", name)
					}
				}
			}
			f.Take(e)
			b.AddObject([]byte("z"), f.Object(), NoExpire)
			ks.DB(0).Take(b, false)
			ref, _ := ks.DB(0).Lookup([]byte("z"))
			checkZSet(t, ref.ZSet(), model)
			checkKeyspace(t, ks)
			for name := range model { // the tree can be changed like any other
				ref.ZSet().Del([]byte(name))
				if delete(model, name); len(model) < n/2 {
					break
				}
			}
			checkTree(t, ref.ZSet().large)
			if t.Failed() {
				t.Fatalf("%d members, %s", n, o.name)
			}
		}
	}
}

// TestDigestOnAllCores: the digest is the same however the work is shared out.
func TestDigestOnAllCores(t *testing.T) {
	ks := New(Config{})
	const n = sharedFrom + 5000
	h, s, z, l := ks.NewHash(), ks.NewSet(), ks.NewZSet(), ks.NewList()
	for i := range n {
		name := fmt.Append(nil, "name", i)
		ks.DB(i%3).SetString(name, name)
		h.Set(name, name)
		s.Add(name)
		z.Set(name, float64(i%100))
		l.Push(false, name)
	}
	for i, o := range []Object{h, s, z, l} {
		ks.DB(i).SetObject([]byte("large"), o)
	}
	ks.Libraries().Put("lib", "code")
	want := ks.DigestInSteps(nil)
	if got := ks.Digest(); got != want {
		t.Errorf("%v, on one processor %v", got, want)
	}
	z.Set([]byte("name17"), 17.5)
	if ks.Digest() == want || ks.Digest() != ks.DigestInSteps(nil) {
		t.Error("a changed score does not show")
	}
}
