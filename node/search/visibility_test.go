package search_test

import (
	"context"
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/node/memory/eviction"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

func filled(t *testing.T, n int) (*client, *enginetest.Log) {
	t.Parallel()
	c, log := newPrimary(t)
	c.expect(createFilled, "OK")
	c.fill(n)
	return c, log
}

// during runs fn after a background search was accepted, and before it has fixed its view.
func (c *client) during(request string, fn func()) outcome {
	c.t.Helper()
	c.e.Lock()
	finish := c.start(words(request)...)
	fn()
	c.e.Unlock()
	o := finish()
	if !o.background {
		c.t.Fatalf("%s ran in place", request)
	}
	return o
}

func TestReplyWaitsForTheCommitOfItsView(t *testing.T) {
	c, log := filled(t, 3)
	log.Hold()
	var write outcome
	o := c.during(nearest, func() { write = connect(t, c.e).start("HSET", "d:0", "t", "uncommitted")() })
	if got := show(parse(t, o.reply)); got != "[1 d:0 [t uncommitted]]" || o.seq != write.seq || o.seq <= log.Committed() {
		t.Errorf("%s waits for entry %d; the write is entry %d, and %d is committed", got, o.seq, write.seq, log.Committed())
	}
	for _, request := range []string{"FT.SEARCH i @t:{t0}", "FT.INFO i", "FT._LIST", "FT.AGGREGATE i *", "FT.SEARCH nosuch *", createFilled} {
		if o := c.run(words(request)...); o.seq != write.seq {
			t.Errorf("%s waits for entry %d, want %d", request, o.seq, write.seq)
		}
	}
}

func TestLeaseIsCheckedAfterABackgroundSearch(t *testing.T) {
	c, log := filled(t, 3)
	if o := c.during(nearest, log.Lose); !o.lost {
		t.Errorf("%q may be sent after the lease has ended", o.reply)
	}
}

func TestSearchDoesNotOutliveTheData(t *testing.T) {
	t.Run("dropped", func(t *testing.T) { searchDuringStepDown(t, false) })
	t.Run("quarantined", func(t *testing.T) { searchDuringStepDown(t, true) })
}

func searchDuringStepDown(t *testing.T, irreplaceable bool) {
	c, log := filled(t, 3)
	c.e.Irreplaceable = irreplaceable
	tail := log.Entries()[len(log.Entries())-1].Position()
	log.Hold()
	c.expect("HSET d:0 t uncommitted", "0")
	if o := c.during(nearest, func() { c.e.StepDown(tail, 0) }); !o.retry {
		t.Errorf("after the primary has dropped its data: %q", o.reply)
	}
	c.expect(nearest, "-LOADING…")
}

func TestPromotedReplicaHasEveryWrite(t *testing.T) {
	_, log := filled(t, 100)
	next := newReplica(t)
	if err := log.Follow(next.e); err != nil {
		t.Fatal(err)
	}
	enginetest.Lead(next.e)
	next.expect("FT.SEARCH i * LIMIT 0 0", "[100]", nearest, "[1 d:0 [t t0]]")
}

func TestSearchWaitsForTheBuild(t *testing.T) {
	const n = 4000
	c, _ := filled(t, n)
	c = c.restarted()
	c.expect("MULTI", "OK", "FT.SEARCH i * LIMIT 0 0", "QUEUED", "EXEC", "[-TRYAGAIN The index is being built…")
	if progress, _ := strconv.ParseFloat(c.info("i", "percent_indexed"), 64); c.info("i", "indexing") != "1" || progress <= 0 || progress >= 1 {
		t.Errorf("indexing: %s, percent_indexed: %v", c.info("i", "indexing"), progress)
	}
	c.expect("DEL d:1 d:2", "2", "HSET d:new n 1", "1", "FT.SEARCH i * LIMIT 0 0", fmt.Sprintf("[%d]", n-1))

	c.expect("FT.CREATE second SCHEMA t TAG", "OK", "FT.CREATE third SCHEMA t TAG", "OK", "HSET d:1 t t1", "1")
	c.runIndexes()
	testenv.Eventually(t, testenv.Patience, "the background to build an index", func(context.Context) error {
		if got := c.info("second", "indexing") + " " + c.info("second", "num_docs"); got != fmt.Sprint("0 ", n) {
			return fmt.Errorf("indexing and num_docs: %s", got)
		}
		return nil
	})
	c.expect("FT.CREATE last SCHEMA t TAG", "OK", "FT.DROPINDEX last DD", "OK", "DBSIZE", "0", "FT.SEARCH third *", "[0]")
}

// A search stays in place only while its work is within one slice, so these take no time in proportion to the index.
func TestTagsAndRangesNeedLittleWork(t *testing.T) {
	c, _ := filled(t, 20_000)
	for request, want := range map[string]string{
		"@t:{t1}": "[5000 d:1 d:5]", "«@n:[100 inf]»": "[19900 d:100 d:101]", "«@n:[-inf 15000]» SORTBY n DESC": "[15001 d:15000 d:14999]",
		"@t:{t2} SORTBY n DESC": "[5000 d:19998 d:19994]", "«@t:{t1} @n:[1000 1100]»": "[25 d:1001 d:1005]",
	} {
		o := c.run(words("FT.SEARCH i " + request + " NOCONTENT LIMIT 0 2")...)
		if got := show(parse(t, o.reply)); got != want || o.background {
			t.Errorf("%s: %s, want %s; in the background: %v", request, got, want, o.background)
		}
	}
	c.expect("FT.SEARCH i * SORTBY t DESC NOCONTENT LIMIT 0 1", "[20000 d:19999]", "FT.SEARCH i «@n:[10 inf]» SORTBY t NOCONTENT LIMIT 0 1", "[19990 d:12]")
	o := c.during("FT.AGGREGATE i * TIMEOUT 1", func() { <-time.After(2 * time.Millisecond) })
	if got := show(parse(t, o.reply)); got != "-Timeout limit was reached" {
		t.Errorf("after its TIMEOUT: %.100s", got)
	}
}

// Each write moves one unit between two large documents, so every view has the same sum.
func TestAggregateAlongsideWrites(t *testing.T) {
	const n = 500
	c, _ := filled(t, n)
	large := strings.Repeat("x", 40_000)
	c.expect("HSET d:0 balance 100 large "+large, "2", fmt.Sprintf("HSET d:%d balance 0 large %s", n-1, large), "2")
	ctx, stop := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	defer writing.Wait()
	defer stop()
	writing.Go(func() {
		for w := connect(t, c.e); ctx.Err() == nil; runtime.Gosched() {
			w.expect("MULTI", "OK", "HINCRBY d:0 balance -1", "QUEUED", fmt.Sprintf("HINCRBY d:%d balance 1", n-1), "QUEUED", "EXEC", "[…")
		}
	})
	for range 20 {
		c.expect("FT.AGGREGATE i * LOAD 1 balance GROUPBY 0 REDUCE SUM 1 @balance AS sum", "[1 [sum 100]]")
	}
}

func TestIndexMemoryCountsAndIsEvicted(t *testing.T) {
	const n = 1000
	c, _ := filled(t, n)
	ks := c.e.Keyspace()
	if data := ks.DB(0).MemoryUsed(); ks.IndexMemory() < data || ks.MemoryUsed() < data+ks.IndexMemory() {
		t.Fatalf("data: %d bytes, index: %d, used: %d", data, ks.IndexMemory(), ks.MemoryUsed())
	}
	c.e.Lock()
	c.e.SetMaxMemoryPolicy(eviction.PolicyOf("allkeys-random"))
	*c.e.EvictionTenacity() = 100
	c.e.Limits.Memory.Store(ks.MemoryUsed() / 2)
	c.e.Unlock()
	c.expect("SET other 1", "OK")
	left := len(c.must("KEYS", "d:*").Elems)
	if c.expect("FT.SEARCH i * LIMIT 0 0", fmt.Sprintf("[%d]", left)); left < n*4/10 || left > n*6/10 {
		t.Errorf("%d of %d documents are left in half of the memory", left, n)
	}
}

func TestMigratedKeysAreIndexedButHidden(t *testing.T) {
	c, log := filled(t, 3)
	own := func(moves string) {
		state, err := migration.Parse(fmt.Appendf(nil, `{"shard":0,"claims":[%s`, moves))
		if err != nil {
			t.Fatal(err)
		}
		c.e.Lock()
		defer c.e.Unlock()
		c.e.Keyspace().SetOwnership(state)
	}
	const all = `{"slots":"0-16383","shard":0,"generation":1}`
	at := slot.Of([]byte("d:0"))
	own(fmt.Sprintf(`%s,{"slots":"%d","shard":1,"generation":2}],"moves":[{"id":"m","slots":"%[2]d","source":0,"target":1,"generation":2,"phase":%q}]}`, all, at, migration.Released))
	c.expect("FT.SEARCH i *", "-TRYAGAIN The cluster was resharded during the search.", "FT.CREATE late SCHEMA t TAG", "OK")
	for c.info("late", "indexing") == "1" {
		c.value("FT.SEARCH", "late", "*")
	}
	own(all + "]}")
	c.expect("FT.SEARCH late @t:{t0} NOCONTENT", "[1 d:0]")

	var u wal.Unit
	for _, effect := range []string{"STATE.MIGRATE", "HSET d:9 t moved", "DEL d:0"} {
		var args [][]byte
		for _, word := range words(effect) {
			args = append(args, []byte(word))
		}
		u.Add(0, args...)
	}
	replica := newReplica(t)
	if _, err := log.Add(&u); err != nil {
		t.Fatal(err)
	}
	if err := log.Follow(replica.e); err != nil {
		t.Fatal(err)
	}
	replica.expect("FT.SEARCH i «@t:{t0|moved}» NOCONTENT", "[1 d:9]")
}
