package command

import (
	"math"

	"github.com/redoubtdb/redoubt/internal/resp"
)

// flushMode reads FLUSHDB's and FLUSHALL's only option, which makes no
// difference: both take constant time.
func flushMode(c *Ctx) (ok bool) {
	if len(c.Args) == 1 || len(c.Args) == 2 && (EqualFold(c.Args[1], "SYNC") || EqualFold(c.Args[1], "ASYNC")) {
		return true
	}
	c.SyntaxError()
	return false
}

// flushes decides whether a flush is executed and logged, given the numbers of keys without and with hidden ones.
func (c *Ctx) flushes(visible, stored int, dropsIndexes bool) bool {
	if c.Mode == Replay {
		return true // a replay of selected keys may lack those that the primary saw
	}
	// Older replicas ignore a flush that finds only hidden keys, so such a flush must leave them.
	return visible > 0 || stored == 0 && dropsIndexes && !c.timeless() && c.KS.Indexes().Len() > 0
}

func cmdFlushDB(c *Ctx) {
	if !flushMode(c) {
		return
	}
	if db := c.db(); c.flushes(db.Len(), db.Stored().Len(), c.DB == 0) {
		db.Flush()
		c.Effect(wordFLUSHDB)
	}
	if c.DB == 0 {
		c.dropIndexes()
	}
	c.ChangedDB(c.DB) // also an empty one: clients then forget what they have cached
	c.Out.OK()
}

func cmdFlushAll(c *Ctx) {
	if !flushMode(c) {
		return
	}
	stored := 0
	for db := range c.KS.NumDBs() {
		stored += c.KS.DB(db).Stored().Len()
	}
	if c.flushes(c.KS.Len(), stored, true) {
		c.KS.FlushAll()
		c.Effect(wordFLUSHALL)
	}
	c.dropIndexes()
	for db := range c.KS.NumDBs() {
		c.ChangedDB(db)
	}
	c.Out.OK()
}

func cmdSwapDB(c *Ctx) {
	// It could not be atomic across shards, and would swap keys that are being moved. During an import no keys move.
	if !c.timeless() && (c.speaksCluster() || c.KS.Ownership() != nil) {
		c.Error("ERR SWAPDB is not allowed in cluster mode")
		return
	}
	a, ok := c.int32(1, "ERR invalid first DB index")
	if !ok {
		return
	}
	b, ok := c.int32(2, "ERR invalid second DB index")
	if !ok {
		return
	}
	if !c.dbExists(a) || !c.dbExists(b) {
		c.Error(ErrDBRange)
		return
	}
	if a != b {
		c.KS.Swap(a, b)
		c.EffectSelf()
		c.ChangedDB(a)
		c.ChangedDB(b)
	}
	c.Out.OK()
}

func (c *Ctx) dbExists(i int) bool { return c.KS.Has(i) }

// int32 reads argument i as an integer of C's type int; otherwise it answers e.
func (c *Ctx) int32(i int, e Error) (int, bool) {
	n, ok := resp.ParseInt(c.Args[i])
	if !ok || n < math.MinInt32 || n > math.MaxInt32 {
		c.Error(e)
		return 0, false
	}
	return int(n), true
}

// dbIndex reads argument i as the number of a database; otherwise it answers
// what is wrong with it.
func (c *Ctx) dbIndex(i int) (int, bool) {
	n, ok := c.IntRange(i, math.MinInt32, math.MaxInt32, "ERR value is out of range, value must between -2147483648 and 2147483647")
	if ok && !c.dbExists(int(n)) {
		c.Error(ErrDBRange)
		ok = false
	}
	return int(n), ok
}
