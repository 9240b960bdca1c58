package index

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/search/schema"
)

func liveHeap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestIndexesShrinkAfterDeletions(t *testing.T) {
	const docs = 10_000
	rng := rand.New(rand.NewPCG(1, 0))
	for field, value := range map[string]func(i int) []byte{
		"TAG":     func(i int) []byte { return fmt.Append(nil, "t", i) },
		"NUMERIC": func(i int) []byte { return fmt.Append(nil, i) },
		"TEXT": func(int) (text []byte) {
			for range 40 {
				text = fmt.Append(text, " w", rng.IntN(200))
			}
			return text
		},
		"VECTOR FLAT 6 TYPE FLOAT32 DIM 128 DISTANCE_METRIC L2": func(int) []byte { return make([]byte, 4*128) },
	} {
		s, err := schema.Parse(strings.Fields("SCHEMA f " + field))
		if err != nil {
			t.Fatal(err)
		}
		db := keyspace.New(keyspace.Config{}).DB(0)
		hash, _ := db.HashForWrite([]byte("k"))
		ref, _ := db.Lookup([]byte("k"))
		empty := liveHeap()
		x, err := New(s)
		if err != nil {
			t.Fatal(err)
		}
		for i := range docs {
			hash.Set([]byte("f"), value(i))
			x.Update(fmt.Sprint("{slot}", i), ref)
		}
		full := liveHeap() - empty
		for _, i := range rng.Perm(docs)[docs/10:] {
			x.Update(fmt.Sprint("{slot}", i), keyspace.Ref{})
		}
		for _, vectors := range x.VectorIndexes() {
			if err := vectors.Build(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		left := liveHeap() - empty
		if t.Logf("%s: %d of %d bytes are left", field, left, full); left > full/4 || x.Stats().Docs != docs/10 {
			t.Errorf("%s: too much memory for %d documents", field, x.Stats().Docs)
		}
	}
}

func TestShrinkingMapEqualsMap(t *testing.T) {
	var m shrinkingMap[int]
	want, rng, moving := map[string]int{}, rand.New(rand.NewPCG(1, 0)), 0
	for i := range 100_000 {
		key, growing := fmt.Sprint(rng.IntN(2*minShrinkPeak)), i/5000%2 == 0
		if m.get(key) != want[key] || m.len() != len(want) {
			t.Fatalf("step %d: got %d of %d entries, want %d of %d", i, m.get(key), m.len(), want[key], len(want))
		}
		if m.old != nil {
			moving++
			growing = i%2 == 0
		}
		if growing {
			m.set(key, i)
			want[key] = i
		} else {
			m.delete(key)
			delete(want, key)
		}
	}
	if moving == 0 {
		t.Error("the map never shrank")
	}
}
