package search_test

import (
	"fmt"
	"testing"
)

func TestDroppedIndexReleasesItsDocuments(t *testing.T) {
	withLimit(t, func(t *testing.T, c *limited) {
		usage := func(key string) int64 {
			c.e.Lock()
			defer c.e.Unlock()
			ref, _ := c.e.Keyspace().DB(0).Lookup([]byte(key))
			return ref.MemoryUsed()
		}
		c.expect("HSET a n 1", "1", "HSET b n 1", "1")
		inline := usage("a")
		c.runIndexes()
		c.expect("FT.CREATE both PREFIX 2 a b SCHEMA n NUMERIC", "OK", "FT.CREATE one PREFIX 1 b SCHEMA n NUMERIC", "OK")
		c.follow()
		boxed := usage("a")
		c.expect("FT.DROPINDEX both", "OK")
		c.follow()
		if boxed == inline || usage("a") != inline || usage("b") != boxed {
			t.Errorf("a takes %d bytes and b %d, want %d and %d", usage("a"), usage("b"), inline, boxed)
		}
	})
}

func TestPendingIndexOfInlineKeysRefusesNoWrite(t *testing.T) {
	withLimit(t, func(t *testing.T, c *limited) {
		for i := range 300 {
			c.must("HSET", fmt.Sprint("i:", i), "n", "1")
		}
		room := c.limit - c.used()
		c.expect("FT.CREATE i PREFIX 1 i: SCHEMA n NUMERIC", "OK")
		c.e.Limits.Memory.Store(c.limit - room + 4<<10)
		c.expect("SET a 1", "OK", "SET b 1", "OK")
		c.runIndexes()
		if c.follow(); c.used() > c.e.Limits.Memory.Load() {
			t.Errorf("%d bytes are used of %d", c.used(), c.e.Limits.Memory.Load())
		}
	})
}

// A unit can continue an index's scan, and then change the documents that it has indexed.
func TestRollbackOfDocumentsIndexedByTheUnit(t *testing.T) {
	s := newShard(t, words("SCHEMA t TAG"))
	s.apply("HSET", "k", "t", "x", "other", "old")
	ref, _ := s.ks.DB(0).Lookup([]byte("k"))
	s.ks.Reclaim()
	s.ks.DB(0).Release(ref)
	s.ks.Reclaim()
	s.Attach(s.ks) // the key is inline and not indexed yet

	s.ks.Undo().Begin()
	s.BeginUndo()
	s.Close(s.open(1))
	h, _ := s.ks.DB(0).HashForWrite([]byte("k"))
	h.Set([]byte("other"), []byte("dirty"))
	s.Touched(0, []byte("k"))
	s.ks.Undo().Rollback()
	s.Rollback()
	if got := show(parse(t, s.search(s.open(1), words("FT.SEARCH i * RETURN 1 other")))); got != "[1 k [other old]]" {
		t.Errorf("got %s", got)
	}
}
