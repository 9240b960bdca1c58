package command

import (
	"math"
	"strconv"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// KEYS hides expired keys and leaves their deletion to others: one of it must not write a log entry of any
// size. SCAN and RANDOMKEY delete those that they meet.

func cmdKeys(c *Ctx) {
	everything := string(c.Args[1]) == "*"
	pattern := CompilePattern(c.Args[1], false)
	a := c.beginArray()
	c.db().Each(func(key []byte, ref keyspace.Ref) bool {
		if (everything || pattern.Match(key)) && !c.expired(ref) {
			a.n++
			c.Out.Bulk(key)
		}
		return true
	})
	a.end()
}

func cmdRandomKey(c *Ctx) {
	const tries = 100
	for range tries {
		key, ref, ok := c.db().RandomKey(c.rng())
		if !ok {
			c.Out.Null()
			return
		}
		if !c.expired(ref) {
			c.Out.Bulk(key)
			return
		}
		if c.Mode == Primary {
			c.DeleteExpired(c.DB, key)
		}
	}
	// Nearly every key has expired: take any that has not.
	var live []byte
	c.db().Each(func(key []byte, ref keyspace.Ref) bool {
		if !c.expired(ref) {
			live = key
		}
		return live == nil
	})
	c.bulkOrNull(live, live != nil)
}

func cmdDBSize(c *Ctx) { c.Out.Int(int64(c.db().Len())) }

// clusterClient is a Session that knows which kind of port its client has reached.
type clusterClient interface{ InClusterMode() bool }

// cursors picks the form of the client's cursors. It is the short one outside cluster mode.
func (c *Ctx) cursors(format keyspace.CursorFormat) keyspace.CursorFormat {
	if s, ok := c.Session.(clusterClient); ok && s.InClusterMode() {
		return format
	}
	return format.Short()
}

// scanOptions are the options of the SCAN family.
type scanOptions struct {
	cursor      uint64
	count       int
	pattern     *Pattern // nil for any
	patternText []byte
	typ         []byte // of keys; nil for any

	hash, noValues bool // it is HSCAN, and its option
	noScores       bool // the option of ZSCAN
}

func (so *scanOptions) match(b []byte) bool {
	return so.pattern == nil || so.pattern.Match(b)
}

// parse reads the options from argument from on; when ok is false an error has
// been answered. other, if not nil, reads any option that the commands do not share.
func (so *scanOptions) parse(c *Ctx, from int, other func(*Ctx, *Options) bool) (ok bool) {
	so.count = 10
	for o := c.Options(from); o.Next(); {
		switch {
		case o.Is("COUNT") && o.Value():
			n, ok := c.IntRange(o.Pos, 1, math.MaxInt64, ErrSyntax)
			if !ok {
				return false
			}
			so.count = int(min(n, math.MaxInt32))
		case o.Is("MATCH") && o.Value():
			so.pattern, so.patternText = nil, c.Args[o.Pos]
			if string(c.Args[o.Pos]) != "*" {
				so.pattern = CompilePattern(c.Args[o.Pos], false)
			}
		case o.Is("NOVALUES"):
			if so.noValues = true; !so.hash {
				c.Error("ERR NOVALUES option can only be used in HSCAN")
				return false
			}
		case other == nil:
			c.SyntaxError()
			return false
		case !other(c, &o):
			return false
		}
	}
	return true
}

// parseType reads the option that only SCAN has.
func (so *scanOptions) parseType(c *Ctx, o *Options) (ok bool) {
	if !o.Is("TYPE") || !o.Value() {
		c.SyntaxError()
		return false
	}
	so.typ = c.Args[o.Pos]
	return true
}

// parseCursor reads argument i as C's strtoul does; otherwise it answers that
// the cursor is invalid. The empty string is 0, and a negative number wraps.
func (c *Ctx) parseCursor(i int) (cursor uint64, ok bool) {
	text := c.Args[i]
	if len(text) == 0 {
		return 0, true
	}
	negative := text[0] == '-'
	if negative || text[0] == '+' {
		text = text[1:]
	}
	cursor, err := strconv.ParseUint(string(text), 10, 64)
	if err != nil {
		c.Error(ErrCursor)
		return 0, false
	}
	if negative {
		cursor = -cursor
	}
	return cursor, true
}

// finishAtOnce is the largest number of elements for which a foreign cursor gets all of them in one reply.
const finishAtOnce = 10_000

// step runs one step of a scan over size elements, and returns the client's next cursor.
//
// A cursor from a node with another hash seed restarts the scan, which repeats elements and misses none. A client that
// alternates between two such nodes, as during an upgrade, would keep restarting. So a small scan is finished at once.
func (so *scanOptions) step(format keyspace.CursorFormat, size int, scan func(point uint64, count int) uint64) uint64 {
	point, own := format.Decode(so.cursor)
	count := so.count
	if !own && size <= finishAtOnce {
		count = math.MaxInt32
	}
	for ; ; count = 1 {
		point = scan(point, count)
		if cursor, ok := format.Encode(point); ok {
			return cursor
		}
	}
}

func cmdScan(c *Ctx) {
	cursor, ok := c.parseCursor(1)
	if !ok {
		return
	}
	so := scanOptions{cursor: cursor}
	if !so.parse(c, 2, so.parseType) {
		return
	}
	page := keyPage{array: c.beginScan(), options: &so}
	page.endScan(so.step(c.cursors(c.KS.KeyCursors()), c.db().Len(), func(point uint64, count int) uint64 {
		return c.db().Scan(point, count, page.visit)
	}))
	page.deleteExpired()
}

// keyPage is the reply to one step of a scan over keys.
type keyPage struct {
	*array
	options *scanOptions
	expired [][]byte
}

func (p *keyPage) visit(key []byte, ref keyspace.Ref) {
	const mostExpired = 4096
	switch c, so := p.c, p.options; {
	case !so.match(key):
	case c.expired(ref):
		if c.Mode == Primary && len(p.expired) < mostExpired {
			p.expired = append(p.expired, key)
		}
	case so.typ == nil || EqualFold(so.typ, ref.Type().String()):
		p.n++
		c.Out.Bulk(key)
	}
}

func (p *keyPage) deleteExpired() {
	for _, key := range p.expired {
		p.c.DeleteExpired(p.c.DB, key)
	}
}

// array is an array reply whose length is known only behind its elements.
type array struct {
	c    *Ctx
	from int // where the header belongs
	n    int // elements written so far
}

func (c *Ctx) beginArray() *array { return &array{c: c, from: len(c.Out.B)} }

// end puts the header before the elements.
func (a *array) end() {
	a.prepend(func() { a.c.Out.Array(a.n) })
}

// prepend moves what write writes before the elements.
func (a *array) prepend(write func()) {
	header := len(a.c.Out.B)
	write()
	a.c.Out.Hoist(a.from, header)
}

// beginScan begins the reply of the SCAN family, whose first part, the next
// cursor, is known only at its end.
func (c *Ctx) beginScan() *array { return c.beginArray() }

func (a *array) endScan(next uint64) {
	a.endWithCursor(strconv.FormatUint(next, 10))
}

func (a *array) endWithCursor(next string) {
	a.prepend(func() {
		a.c.Out.Array(2)
		a.c.Out.BulkString(next)
		a.c.Out.Array(a.n)
	})
}
