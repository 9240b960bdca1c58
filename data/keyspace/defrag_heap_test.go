package keyspace

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/internal/mem/heapmove"
)

// heapKinds add an element to a value of each kind that is on Go's heap.
var heapKinds = map[string]func(db *DB, key, element []byte){
	"strings": func(db *DB, key, e []byte) { _, _ = db.SetRange(key, inlineMax, e) },
	"hashes": func(db *DB, key, e []byte) {
		h, _ := db.HashForWrite(key)
		h.Set(e, bytes.Repeat(e, int(key[len(key)-1]%3))) // packed or not
	},
	"sets":        addTo((*DB).SetForWrite),
	"sorted sets": addTo((*DB).ZSetForWrite),
	"lists":       addTo((*DB).ListForWrite),
	"expiring fields": func(db *DB, key, e []byte) {
		h, _ := db.HashForWrite(key)
		h.SetWithExpiry(e, make([]byte, inlineMax*(h.Len()%8/7)+1), int64(1+h.Len()%3))
	},
	"documents": func(db *DB, key, e []byte) {
		if _, ok := db.Lookup(key); !ok {
			db.SetObject(key, db.ks.NewJSON(jsondoc.Empty(jsondoc.Object)))
		}
		ref, _ := db.Lookup(key)
		ref.JSON().Change(func(root jsondoc.Editor) {
			at := jsondoc.Pointer{jsondoc.Name(string(e))}
			root.Set(at, jsondoc.Empty(jsondoc.Array))
			root.Splice(at, 0, 0, jsondoc.NewString(strings.Repeat(string(e), root.Len()%8)))
		})
	},
	"streams": func(db *DB, key, e []byte) {
		s, _ := db.StreamForWrite(key)
		id, name := StreamID{MS: s.lastID.MS + 1}, fmt.Append(nil, s.Len()%2)
		_ = s.Add(id, [][]byte{name, e})
		s.Record(name, e, id)
		g, _ := s.CreateGroup(name, StreamID{}, 0)
		c, _ := g.CreateConsumer(name, 0)
		g.Assign(id, c, 0, 1)
		g.EachClaimable(func(StreamID, StreamPending) bool { return false })
	},
}

func addTo[T Object](forWrite func(*DB, []byte) (T, error)) func(db *DB, key, element []byte) {
	return func(db *DB, key, element []byte) {
		o, _ := forWrite(db, key)
		addElement(o, element)
	}
}

func TestValuesChangeBetweenStepsOfDefragmentation(t *testing.T) {
	for name, add := range heapKinds {
		t.Run(name, func(t *testing.T) {
			moving, still := New(Config{InlineCollections: true, Slots: true, Databases: 1}), New(Config{Databases: 1})
			rng, m := rand.New(rand.NewPCG(1, 0)), heapmove.Forced()
			for range 3000 {
				k, action := max(rng.IntN(20)-12, 0), rng.IntN(20)
				key, element := fmt.Append(nil, "key", k), fmt.Appendf(nil, "%0*d", 200>>k, rng.IntN(2000))
				for _, db := range []*DB{moving.DB(0), still.DB(0)} {
					switch ref, _ := db.Lookup(key); {
					case action == 0 && k > 0:
						db.Delete(key)
					case action == 1:
						db.SetExpire(key, 1<<40)
					case action < 6:
						removeElement(ref.Object(), element)
						db.DeleteIfEmpty(key)
					default:
						add(db, key, element)
					}
				}
				before := m.Moved()
				if moving.DefragmentHeap(m, 40); m.Moved()-before > 80 {
					t.Fatalf("one step moved %d objects", m.Moved()-before)
				}
			}
			if checkKeyspace(t, moving); m.Moved() == 0 || moving.Digest() != still.Digest() {
				t.Errorf("after %d moves, the digest is %v, want %v", m.Moved(), moving.Digest(), still.Digest())
			}
			if ref, due := moving.DB(0).DueHash(10); due != (name == "expiring fields") || due && ref.Hash().At(10).Due() != ref.Hash().Len() {
				t.Error("the schedule of expiring fields is wrong")
			}
		})
	}
}

func spanBytes() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapInuse)
}

// The test fails for a part that the walk omits, and for a stale reference that keeps its original alive.
func TestDefragmentationFreesTheHeapOfEveryType(t *testing.T) {
	for name, add := range heapKinds {
		empty, ks := spanBytes(), New(Config{InlineCollections: true})
		db, keys := ks.DB(0), 0
		for ; ks.HeapUsed() < 12<<20; keys++ {
			for i := range 8 {
				add(db, fmt.Append(nil, keys), fmt.Appendf(nil, "%0200d", i))
			}
			ks.Reclaim()
		}
		for _, i := range rand.New(rand.NewPCG(1, 0)).Perm(keys)[keys/5:] {
			db.Delete(fmt.Append(nil, i))
		}
		before := spanBytes() - empty
		after := before
		for range 5 {
			for m, more := heapmove.New(0), true; more; {
				_, more = ks.DefragmentHeap(m, 1000)
			}
			after = spanBytes() - empty
		}
		if t.Logf("%s: %d bytes of data in %d of spans, down from %d", name, ks.HeapUsed(), after, before); after > ks.HeapUsed()*13/10 {
			t.Errorf("%s take too much memory", name)
		}
	}
}
