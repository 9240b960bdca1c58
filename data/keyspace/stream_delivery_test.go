package keyspace

import (
	"fmt"
	"testing"
)

func TestDigestCoversDeliveryState(t *testing.T) {
	one, two := StreamID{1, 0}, StreamID{2, 0}
	p, i := []byte("p"), []byte("i")
	digest := func(change func(*Stream, *StreamGroup)) Digest {
		ks := New(Config{})
		s, _ := ks.DB(0).StreamForWrite([]byte("s"))
		g, _ := s.CreateGroup([]byte("g"), two, 2)
		c, _ := g.CreateConsumer(nil, 0)
		g.Assign(one, c, 0, 1)
		g.Assign(two, c, 0, 1)
		change(s, g)
		want, _ := ks.DB(0).KeyDigest([]byte("s"))
		ks.DB(0).CopyTo(ks.DB(0), []byte("s"), []byte("copy"))
		ks.DB(0).CopyTo(ks.DB(0), []byte("copy"), []byte("s"))
		if got, _ := ks.DB(0).KeyDigest([]byte("s")); got != want {
			t.Error("a copy has another digest")
		}
		return want
	}
	plain := digest(func(*Stream, *StreamGroup) {})
	seen := map[Digest]string{plain: "plain"}
	for name, change := range map[string]func(*Stream, *StreamGroup){
		"released":       func(_ *Stream, g *StreamGroup) { g.Release(one, 1) },
		"both released":  func(_ *Stream, g *StreamGroup) { g.Release(one, 1); g.Release(two, 1) },
		"other order":    func(_ *Stream, g *StreamGroup) { g.Release(two, 1); g.Release(one, 1) },
		"seconds":        func(s *Stream, _ *StreamGroup) { s.SetProducerLimits(ProducerLimits{5, 100}) },
		"records":        func(s *Stream, _ *StreamGroup) { s.SetProducerLimits(ProducerLimits{100, 5}) },
		"record":         func(s *Stream, _ *StreamGroup) { s.Record(p, i, one) },
		"other entry":    func(s *Stream, _ *StreamGroup) { s.Record(p, i, two) },
		"other producer": func(s *Stream, _ *StreamGroup) { s.Record(i, i, one) },
		"other IID":      func(s *Stream, _ *StreamGroup) { s.Record(p, p, one) },
	} {
		d := digest(change)
		if other, same := seen[d]; same {
			t.Errorf("%q has the digest of %q", name, other)
		}
		seen[d] = name
	}
	if digest(func(s *Stream, g *StreamGroup) {
		s.Record(p, i, one)
		s.ForgetProducers()
		g.Release(one, 1)
		g.Assign(one, g.Consumer(nil), 0, 1)
	}) != plain {
		t.Error("state that is gone still shows in the digest")
	}
}

func TestDeliveryStateReturnsItsMemory(t *testing.T) {
	s, _ := New(Config{}).DB(0).StreamForWrite([]byte("s"))
	const n = 1000
	for i := range uint64(n) {
		if err := s.Add(StreamID{1 + i, 0}, [][]byte{nil, nil}); err != nil {
			t.Fatal(err)
		}
	}
	s.SetProducerStats(ProducerStats{Added: 1})
	before := s.MemoryUsed()
	g, _ := s.CreateGroup(nil, StreamID{}, 0)
	c, _ := g.CreateConsumer(nil, 0)
	claimable := func() (count int) {
		g.EachClaimable(func(StreamID, StreamPending) bool { count++; return true })
		return count
	}
	for i := range uint64(n) {
		id := StreamID{1 + i, 0}
		s.Record(fmt.Append(nil, i%7), fmt.Append(nil, i%800), id)
		if g.Assign(id, c, int64(i%50), 1); i%4 == 0 {
			g.Release(id, 1)
		}
		if i == n/2 {
			claimable() // the rest updates the index
		}
	}
	if producers, records := s.Tracked(0); producers != 7 || records != 700 || claimable() != n {
		t.Errorf("%d producers, %d records, %d claimable entries", producers, records, claimable())
	}
	if g.DeleteConsumer(nil); claimable() != n/4 || g.byTime.n != n/4 {
		t.Errorf("%d claimable entries and %d in the index, want the released ones", claimable(), g.byTime.n)
	}
	s.DestroyGroup(nil)
	if s.ExpireRecords(1<<40, n); s.MemoryUsed() != before {
		t.Errorf("%d bytes, %d before", s.MemoryUsed(), before)
	}
}
