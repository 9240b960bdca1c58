package search_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/node/memory/eviction"
	"github.com/redoubtdb/redoubt/test/bubble"
)

const (
	createLarge = "FT.CREATE large PREFIX 1 d: SCHEMA text TEXT"
	createSmall = "FT.CREATE small PREFIX 1 d: SCHEMA n NUMERIC"
	countLarge  = "FT.SEARCH large * LIMIT 0 0"
	countSmall  = "FT.SEARCH small * LIMIT 0 0"
	allTexts    = "[600]"
	notBuilt    = "-OOM The index was not built…"
)

// limited is a shard with room for the index of createSmall, but not for that of createLarge. Nothing runs in the
// background until the test calls runIndexes.
type limited struct {
	*client
	log     *enginetest.Log
	replica *client
	limit   int64
}

// withLimit runs a test in virtual time. Such tests are not parallel, because all searches of a process share a semaphore.
func withLimit(t *testing.T, test func(*testing.T, *limited)) {
	bubble.Test(t, func(t *testing.T) {
		c := &limited{replica: newReplica(t)}
		c.client, c.log = newPrimary(t)
		for i := range 600 {
			c.must("HSET", fmt.Sprint("d:", i), "n", fmt.Sprint(i), "text", uniqueWords(i, 20))
		}
		c.limit = c.used() + 500<<10
		for _, node := range []*client{c.client, c.replica} {
			node.e.Limits.Memory.Store(c.limit)
		}
		test(t, c)
	})
}

func uniqueWords(document, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "w%dx%d ", document, i)
	}
	return b.String()
}

func (c *client) used() int64 {
	c.e.Lock()
	defer c.e.Unlock()
	return c.e.Keyspace().MemoryUsed()
}

// follow lets the replica apply the log, and all nodes finish what they can.
func (c *limited) follow() {
	if err := c.log.Follow(c.replica.e); err != nil {
		c.t.Fatal(err)
	}
	time.Sleep(100 * time.Millisecond)
}

// restart is restarted with a limit and with background work.
func (c *limited) restart(limit int64) *client {
	next := c.restarted()
	next.e.Limits.Memory.Store(limit)
	next.runIndexes()
	return next
}

func (c *client) wantStatus(index, indexing, status string) {
	c.t.Helper()
	if busy, got := c.info(index, "indexing"), c.info(index, "Index Errors"); busy != indexing || !strings.HasSuffix(got, "background indexing status "+status+"]") {
		c.t.Errorf("%s: indexing is %s with %s, want %s with %s", index, busy, got, indexing, status)
	}
}

func TestNewIndexFailsAtMaxMemoryOnAllNodes(t *testing.T) {
	for _, policy := range []string{"noeviction", "allkeys-random"} {
		withLimit(t, func(t *testing.T, c *limited) {
			c.e.SetMaxMemoryPolicy(eviction.PolicyOf(policy))
			c.replica.e.Limits.Memory.Store(0)
			c.replica.runIndexes()
			c.expect(createLarge, "OK")
			c.follow()
			c.replica.wantStatus("large", "1", "OK")

			c.expect("EVAL «return redis.call('FT.SEARCH', 'large', '*')» 0", "-TRYAGAIN…") // it continues the build
			if c.expect("SET other 1", "OK", "DBSIZE", "601"); c.used() > c.limit {
				t.Errorf("%d bytes are used of %d", c.used(), c.limit)
			}
			c.runIndexes()
			c.expect(countLarge, notBuilt, "HSET d:new text word", "1")
			c.follow()
			for _, node := range []*client{c.client, c.replica, c.restart(0)} {
				node.expect(countLarge, notBuilt, "FT.AGGREGATE large *", notBuilt, "FT._LIST", "[large]")
				node.wantStatus("large", "0", "OOM failure")
				if synctest.Wait(); node.e.Keyspace().IndexMemory() != 0 {
					t.Errorf("a failed index takes %d bytes", node.e.Keyspace().IndexMemory())
				}
			}
			c.restart(0).expect("FT.DROPINDEX large DD", "OK", "KEYS *", "[other]")
			c.e.Limits.Memory.Store(10 * c.limit)
			c.expect("FT.DROPINDEX large", "OK", createLarge, "OK", countLarge, "[601]")
		})
	}
}

func TestPendingIndexYieldsItsMemory(t *testing.T) {
	for _, lowerLimit := range []bool{false, true} {
		withLimit(t, func(t *testing.T, c *limited) {
			data := c.used()
			if c.expect(createLarge, "OK"); lowerLimit {
				c.e.Limits.Memory.Store(data + 10<<10)
			} else {
				c.must("HSET", "d:0", "text", uniqueWords(0, 8000))
			}
			if c.expect("SET other 1", "OK"); c.e.Keyspace().IndexMemory() != 0 {
				t.Errorf("the index has kept %d bytes", c.e.Keyspace().IndexMemory())
			}
		})
	}
}

func TestOnlyTheIndexThatDoesNotFitFails(t *testing.T) {
	withLimit(t, func(t *testing.T, c *limited) {
		c.expect(createSmall, "OK", createLarge, "OK")
		c.log.Refuse(errors.New("ERR the log is full"))
		c.runIndexes()
		c.expect(countLarge, notBuilt, countSmall, allTexts)
		c.wantStatus("small", "0", "OK")
	})
}

func TestAcceptedIndexOutlastsAnyLimit(t *testing.T) {
	withLimit(t, func(t *testing.T, c *limited) {
		c.e.Limits.Memory.Store(10 * c.limit)
		c.replica.runIndexes()
		c.expect(createLarge, "OK")
		if c.follow(); c.replica.used() > c.limit {
			t.Errorf("the replica uses %d bytes of %d for a pending index", c.replica.used(), c.limit)
		}
		c.runIndexes()
		c.expect(countLarge, allTexts)
		c.e.Limits.Memory.Store(c.limit)
		c.expect("SWAPDB 0 1", "OK", "SWAPDB 0 1", "OK")
		c.follow()
		for _, node := range []*client{c.client, c.replica, c.restart(c.limit)} {
			node.expect(countLarge, allTexts)
		}
	})
}

func TestNextPrimaryDecidesAboutAPendingIndex(t *testing.T) {
	for factor, want := range map[int64]string{1: notBuilt, 10: allTexts} {
		withLimit(t, func(t *testing.T, c *limited) {
			c.replica.runIndexes()
			c.expect(createLarge, "OK")
			c.follow()
			c.replica.expect(countLarge+" TIMEOUT 50", "-Timeout…")
			c.replica.e.Limits.Memory.Store(factor * c.limit)
			enginetest.Lead(c.replica.e)
			c.replica.expect(countLarge, want)
			c.restart(factor*c.limit).expect(countLarge, want)
		})
	}
}

// After a restart, the memory that accepted indexes are about to take is not free.
func TestPendingIndexLeavesRoomForRebuilds(t *testing.T) {
	withLimit(t, func(t *testing.T, c *limited) {
		c.e.Limits.Memory.Store(0)
		c.expect(createLarge, "OK", countLarge, allTexts)
		limit := c.used() + 20<<10
		c.e.Limits.Memory.Store(10 * limit)
		c.expect(createSmall, "OK")
		c.restart(limit).expect(countSmall, notBuilt, countLarge, allTexts)
	})
}

func TestAlterThatDoesNotFitIsUndone(t *testing.T) {
	withLimit(t, func(t *testing.T, c *limited) {
		c.expect("MULTI", "OK", createSmall, "QUEUED", countSmall, "QUEUED", "EXEC", "[OK [600]]")
		attributes := c.info("small", "attributes")
		c.expect("FT.ALIASADD alias small", "OK", "FT.ALTER small SCHEMA ADD text TEXT", "OK", "FT.ALTER small SCHEMA ADD more TAG", "OK")
		restarted := c.restart(c.limit)
		c.runIndexes()
		c.expect(countSmall, allTexts)
		c.follow()
		for _, node := range []*client{c.client, c.replica, restarted, c.restart(1)} {
			node.expect("FT.SEARCH alias «@n:[1 5]» LIMIT 0 0", "[5]")
			for _, query := range []string{"FT.SEARCH small @text:w1x1", "FT.SEARCH small @more:{x} DIALECT 2", "FT.AGGREGATE small @text:w1x1"} {
				node.expect(query, "-OOM The index lacks a field…")
			}
			if node.wantStatus("small", "0", "OOM failure"); node.info("small", "attributes") != attributes {
				t.Errorf("the fields are %s", node.info("small", "attributes"))
			}
		}
		c.expect("FT.ALTER small SCHEMA ADD more TAG", "OK", countSmall, allTexts)
		c.wantStatus("small", "0", "OK")
	})
}

func TestRollbackUndoesTheFailureOfAnIndex(t *testing.T) {
	withLimit(t, func(t *testing.T, c *limited) {
		c.expect(createSmall, "OK")
		c.e.Lock()
		c.abort("SETRANGE filler 600000 x", countSmall)
		c.e.Unlock()
		c.runIndexes()
		c.expect(countSmall, allTexts)
		used := c.used()
		c.e.Lock()
		c.abort("FT.ALTER small SCHEMA ADD text TEXT", countSmall, createLarge, countLarge)
		c.e.Unlock()
		c.expect("FT._LIST", "[small]", countSmall, allTexts)
		if c.wantStatus("small", "0", "OK"); c.used() != used {
			t.Errorf("%d bytes are used, want %d", c.used(), used)
		}
	})
}
