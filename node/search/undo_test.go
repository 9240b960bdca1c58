package search_test

import (
	"fmt"
	"testing"
)

// abort runs requests in a transaction that is then rolled back. The engine's lock is held.
func (c *client) abort(requests ...string) {
	c.t.Helper()
	c.start("MULTI")
	for _, r := range requests {
		c.start(words(r)...)
	}
	c.start("EVAL", `string.rep("x", 1e9)`, "0")
	const want = "-EXECABORT Transaction rolled back because of: not enough memory: the script exceeded its memory limit\r\n"
	if got := c.start("EXEC")().reply; string(got) != want {
		c.t.Fatalf("%q: %q", requests, got)
	}
}

// A rollback keeps the index itself: nothing is built again, and its cursors and running searches continue.
func TestRollbackKeepsIndexes(t *testing.T) {
	c, _ := newPrimary(t)
	c.expect(createFilled, "OK")
	c.fill(3000)
	describe := func() string {
		c.e.Lock()
		memory := c.e.Keyspace().IndexMemory()
		c.e.Unlock()
		return fmt.Sprintln(memory, c.info("i", "indexing"), c.info("i", "num_docs"), c.info("i", "Index Errors"),
			show(c.must("FT._LIST")), show(c.must(words(nearest)...)), show(c.must(words("FT.SEARCH i @t:{t0} LIMIT 0 3")...)))
	}
	before, other := describe(), connect(t, c.e)
	cursor := other.must(words("FT.AGGREGATE i * LOAD 1 @n WITHCURSOR COUNT 1")...).Elems[1].Text
	found := show(other.must(words(nearest)...))
	for _, requests := range [][]string{
		{"HSET d:0 t changed"},
		{"HSET d:0 t changed", "DEL d:4 d:8", "HSET d:1 n text", "HSET d:new t t0", nearest},
		{"HSET d:0 t changed", nearest, "FLUSHALL", "HSET d:0 t new", nearest},
		{"SWAPDB 0 1", "SELECT 1", "HSET d:0 t changed"},
		{"FT.DROPINDEX i DD"},
		{"FT.DROPINDEX i", "HSET d:0 t changed", createFilled, "FT.CREATE j SCHEMA t TAG"},
		{"FT.ALTER i SCHEMA ADD u TAG"},
	} {
		c.e.Lock()
		finish := other.start(words(nearest)...)
		c.abort(requests...)
		c.e.Unlock()
		if after := describe(); after != before {
			t.Errorf("%q:\n got %q\nwant %q", requests, after, before)
		}
		if got := show(parse(t, finish().reply)); got != found {
			t.Errorf("%q: a concurrent search found %s", requests, got)
		}
		other.must("FT.CURSOR", "READ", "i", cursor)
	}
	c.must("EVAL", `redis.call("FLUSHALL")`, "0")
	other.expect("FT.CURSOR READ i "+cursor, "-…")
}

// An open view sees neither an aborted unit nor later writes to the values that it restored.
func TestViewOutlastsRollback(t *testing.T) {
	for _, change := range []string{"DEL k", "SET k x", "MSET k x", "HSET k other dirty", "RENAME k l", "FLUSHALL"} {
		s := newShard(t, words("SCHEMA t TAG"))
		s.apply("HSET", "k", "t", "x", "other", "old")
		v := s.open(1)
		s.ks.Undo().Begin()
		s.BeginUndo()
		s.apply(words(change)...)
		s.ks.Undo().Rollback()
		s.Rollback()
		s.apply("HSET", "k", "other", "new")
		if got := show(parse(t, s.search(v, words("FT.SEARCH i * RETURN 1 other")))); got != "[1 k [other old]]" {
			t.Errorf("%s: got %s", change, got)
		}
	}
}

// An index does not fail because of memory that an aborted unit took while it was being built.
func TestRollbackResumesAPendingIndex(t *testing.T) {
	withLimit(t, func(t *testing.T, c *limited) {
		c.e.Limits.Memory.Store(c.limit + 10<<20)
		c.expect(createLarge, "OK")
		c.e.Lock()
		c.abort("SETRANGE filler 20000000 x", "FT.INFO large")
		c.e.Unlock()
		c.runIndexes()
		c.follow()
		c.expect(countLarge, allTexts)
	})
}
