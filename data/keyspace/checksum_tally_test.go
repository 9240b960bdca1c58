package keyspace

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/jsondoc"
)

// keySums is a Tally with a sum for each key.
type keySums map[string]*uint64

func (s keySums) of(db int, name []byte) *uint64 {
	key := fmt.Sprint(db, ":", string(name))
	if s[key] != nil {
		panic(key + " was added twice")
	}
	s[key] = new(uint64)
	return s[key]
}

func (s keySums) equal(other keySums) bool {
	return maps.EqualFunc(s, other, func(a, b *uint64) bool { return *a == *b })
}

func sumsByTallier(ks *Keyspace) keySums {
	sums := keySums{}
	t := NewTallier(ks, sums.of)
	for _, db := range ks.dbs {
		db.Each(func(_ []byte, ref Ref) bool { t.AddPiece(db.id, Piece{Ref: ref}); return true })
	}
	return sums
}

func TestTallyIsOfTheStateAtItsStart(t *testing.T) {
	for _, slots := range []bool{false, true} {
		rng, ks := rand.New(rand.NewPCG(1, 0)), New(Config{Slots: slots, InlineCollections: true, HashSeed: RandomHashSeed()})
		write := func() {
			remove := rng.IntN(2) == 0
			for i := range rng.IntN(3000) >> rng.IntN(4) {
				db, key := ks.DB(0), fmt.Append(nil, "{b}"[:i%2*3], i)
				big, _ := db.HashForWrite([]byte("hash"))
				if remove {
					db.Delete(key)
					big.Del(key)
					db.DeleteIfEmpty([]byte("hash"))
				} else {
					big.Set(key, fmt.Append(nil, rng.Int()))
					small, _ := db.ListForWrite(key)
					small.Push(true, key)
				}
				ks.Reclaim()
			}
			ks.Swap(0, rng.IntN(2))
			ks.MoveAllRecords()
		}
		for round := range 12 {
			want, got := sumsByTallier(ks), keySums{}
			c := ks.BeginTally(got.of)
			for range 4 {
				c.Step(rng.IntN(300 * elementWork << (round % 4)))
				write()
			}
			if c.Step(1 << 40); c.Void() != nil || !got.equal(want) || ks.bySlot != slots {
				t.Fatalf("slots %v, round %d: %d sums differ from the %d expected; void: %v", slots, round, len(got), len(want), c.Void())
			}
			c.Close()
		}
	}
}

func TestTallyMemoryDoesNotGrowWithWrites(t *testing.T) {
	const keys = 10_000
	ks, sum := New(Config{}), new(uint64)
	write := func(n int) {
		for i := range n {
			ks.DB(0).SetString(fmt.Append(nil, i), nil)
		}
	}
	write(keys)
	c := ks.BeginTally(func(int, []byte) *uint64 { return sum })
	defer c.Close()
	write(5 * keys)
	bytes := c.Backlog()
	for _, page := range c.keys[0].early.of(0).pages {
		bytes += 2 * int64(len(page))
	}
	if added, _, _ := c.Progress(); added != keys || bytes > keys {
		t.Errorf("%d keys were read early, in %d bytes", added, bytes)
	}
}

func TestTallyIsVoidAfterWhatItCannotFollow(t *testing.T) {
	push := func(ks *Keyspace) {
		l, _ := ks.DB(0).ListForWrite([]byte("list"))
		l.Push(true, make([]byte, longRead))
	}
	for want, change := range map[error]func(*Keyspace){
		errFlushed: (*Keyspace).FlushAll,
		errDivided: (*Keyspace).divideBySlot,
		errLongPause: func(ks *Keyspace) {
			ks.Undo().Begin()
			push(ks)
			ks.Undo().Rollback()
		},
		nil: func(ks *Keyspace) { ks.DB(1).Flush() },
	} {
		ks := New(Config{})
		push(ks)
		c := ks.BeginTally(keySums{}.of)
		change(ks)
		if c.Step(1 << 40); c.Void() != want {
			t.Errorf("got %v, want %v", c.Void(), want)
		}
		c.Close()
	}
}

func TestTallyReadsAWideDocumentInSteps(t *testing.T) {
	const step = 16 << 10
	var text strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&text, `"m%d":1,`, i)
	}
	root, err := jsondoc.Parse([]byte("{" + text.String() + `"last":1}`))
	if err != nil {
		t.Fatal(err)
	}
	ks := New(Config{})
	doc := ks.NewJSON(root)
	ks.DB(0).SetObject([]byte("doc"), doc)
	remove := func(member int) {
		patch, _ := jsondoc.Parse(fmt.Appendf(nil, `{"m%d":null}`, member))
		doc.Change(func(root jsondoc.Editor) { root.Merge(nil, patch) })
	}
	remove(0)
	want, got := sumsByTallier(ks), keySums{}
	c := ks.BeginTally(got.of)
	defer c.Close()
	for i, done := 1, false; !done; i++ {
		before := c.work
		if _, done = c.Step(step); c.work-before > 2*step {
			t.Fatalf("a step did %d bytes of work", c.work-before)
		}
		remove(20_000 - i)
	}
	if !got.equal(want) {
		t.Error("edits have changed the sum")
	}
}
