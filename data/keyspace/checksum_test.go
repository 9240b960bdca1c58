package keyspace

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/internal/slot"
)

func wholeChecksum(ks *Keyspace, slots slot.Set) uint64 {
	c := ks.BeginChecksum(slots)
	defer c.Close()
	sum, _ := c.Step(1 << 40)
	return sum
}

func TestChecksumWhileTablesGrowAndShrink(t *testing.T) {
	rng, ks := rand.New(rand.NewPCG(1, 0)), New(Config{Slots: true, HashSeed: RandomHashSeed()})
	db, some := ks.DB(0), slot.SetOf(slot.Range{First: 100, Last: 4000}, slot.Range{First: 9000, Last: 9500})
	sets := []slot.Set{some, slot.All().Minus(some)}
	n := 0
	resize := func(to int) {
		h, _ := db.HashForWrite([]byte("hash"))
		for ; n < to; n++ {
			db.SetString(fmt.Append(nil, n), nil)
			db.SetString(fmt.Append(nil, "{b}", n), nil)
			h.Set(fmt.Append(nil, n), nil)
		}
		for ; n > to; n-- {
			db.Delete(fmt.Append(nil, n-1))
			db.Delete(fmt.Append(nil, "{b}", n-1))
			h.Del(fmt.Append(nil, n-1))
		}
		ks.MoveAllRecords()
	}
	for round := range 20 {
		resize(1 + rng.IntN(3000))
		want := []uint64{wholeChecksum(ks, sets[0]), wholeChecksum(ks, sets[1])}
		if want[0]+want[1] != wholeChecksum(ks, slot.All()) {
			t.Fatal("the checksums of the parts do not add up")
		}
		running := []*Checksum{ks.BeginChecksum(sets[0]), ks.BeginChecksum(sets[1])}
		for range 10 {
			for _, c := range running {
				c.Step(rng.IntN(400 * elementWork << (round % 4)))
			}
			resize(50 + rng.IntN(3000)>>rng.IntN(6))
		}
		for i, c := range running {
			if got, _ := c.Step(1 << 40); got != want[i] {
				t.Fatalf("round %d: got %x, want %x", round, got, want[i])
			}
			c.Close()
		}
	}
}

func TestChecksumStepsAndWritesDoBoundedWork(t *testing.T) {
	const elements, step = 20_000, 64 << 10
	ks, sharing := New(Config{Slots: true, HashSeed: RandomHashSeed()}), large.Sharing()
	db := ks.DB(0)
	db.SetString([]byte("string"), make([]byte, 4*large.From))
	write := func(i int) {
		e, id := fmt.Append(nil, "e", i), StreamID{MS: uint64(i + 1)}
		h, _ := db.HashForWrite([]byte("hash"))
		s, _ := db.SetForWrite([]byte("set"))
		z, _ := db.ZSetForWrite([]byte("zset"))
		l, _ := db.ListForWrite([]byte("list"))
		x, _ := db.StreamForWrite([]byte("stream"))
		h.Set(e, e)
		s.Add(e)
		z.Set(e, 1)
		l.Push(i%2 == 0, e)
		l.Set(l.Len()/2, e)
		_, _ = db.SetRange([]byte("string"), 3*large.From+i, e)
		_ = x.Add(id, [][]byte{e, e})
		g, _ := x.CreateGroup([]byte("g"), StreamID{}, 0)
		consumer, _ := g.CreateConsumer([]byte("c"), 0)
		g.Assign(id, consumer, 1, 1)
	}
	for i := range elements {
		write(i)
	}
	want, c := wholeChecksum(ks, slot.All()), ks.BeginChecksum(slot.All())
	for i, got, done := elements, uint64(0), false; !done; i++ {
		before := c.work
		write(i)
		if got, done = c.Step(step); c.work-before > 2*step || done && got != want {
			t.Fatalf("a step did %d bytes of work; got %x, want %x", c.work-before, got, want)
		}
	}

	abandoned := ks.BeginChecksum(slot.All())
	write(2 * elements)
	abandoned.Close()
	if write(3 * elements); len(ks.readers)+len(db.readers) > 0 || large.Sharing() != sharing {
		t.Error("a closed checksum has left readers or shared strings")
	}
}
