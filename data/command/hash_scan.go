package command

import (
	"math"
	"math/rand/v2"
)

func cmdHScan(c *Ctx) {
	cursor, ok := c.parseCursor(2)
	if !ok {
		return
	}
	h, ok := c.readHash(c.Args[1])
	if !ok {
		return
	}
	if h == nil {
		c.beginScan().endScan(0)
		return
	}
	so := scanOptions{cursor: cursor, hash: true}
	if !so.parse(c, 3, nil) {
		return
	}
	s, live := c.beginScan(), c.live(h)
	visit := func(name, value []byte) {
		if !so.match(name) || live.IsDue(name) {
			return
		}
		s.n++
		c.Out.Element(name)
		if !so.noValues {
			s.n++
			c.Out.Element(value)
		}
	}
	s.endScan(so.step(c.cursors(c.KS.ElementCursors()), h.Len(), func(point uint64, count int) uint64 { return h.Scan(point, count, visit) }))
}

func cmdHRandField(c *Ctx) {
	if len(c.Args) == 2 {
		h, ok := c.readHash(c.Args[1])
		if !ok {
			return
		}
		if h == nil {
			c.Out.Null()
			return
		}
		c.live(h).RandomRepeat(c.rng(), 1, func(name, _ []byte) bool {
			c.Out.Element(name)
			return true
		})
		return
	}
	count, values, ok := c.randomCountOf("WITHVALUES")
	if !ok {
		return
	}
	h, ok := c.readHash(c.Args[1])
	if !ok {
		return
	}
	if h == nil || count == 0 {
		c.Out.Array(0)
		return
	}
	randomElements(c, c.live(h), count, values, c.Out.Element, MaxString)
}

// randomCount reads argument i as how many elements to draw, negative for as many
// independent draws; otherwise it answers what is wrong with it.
func (c *Ctx) randomCount(i int) (int64, bool) {
	return c.IntRange(i, -math.MaxInt64, math.MaxInt64,
		"ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807")
}

// randomCountOf reads the count of HRANDFIELD and ZRANDMEMBER, and whether the word
// follows that asks for values. When ok is false an error has been answered.
func (c *Ctx) randomCountOf(withValues string) (count int64, values, ok bool) {
	if count, ok = c.randomCount(2); !ok {
		return 0, false, false
	}
	values = len(c.Args) == 4
	switch {
	case len(c.Args) > 4 || values && !EqualFold(c.Args[3], withValues):
		c.SyntaxError()
		return 0, false, false
	case values && (count < -math.MaxInt64/2 || count > math.MaxInt64/2):
		c.Error(ErrOutOfRange)
		return 0, false, false
	}
	return count, values, true
}

// randomSource is a collection of names with values of type V.
type randomSource[V any] interface {
	Len() int
	Each(fn func(name []byte, value V) bool)
	RandomRepeat(rng *rand.Rand, n int, fn func(name []byte, value V) bool)
	RandomDistinct(rng *rand.Rand, n int, fn func(name []byte, value V) bool)
}

// randomElements answers count different elements, or -count independent picks up to
// limit bytes.
func randomElements[V any](c *Ctx, from randomSource[V], count int64, values bool, writeValue func(V), limit int) {
	start, before := len(c.Out.B), c.Out.Len()
	header := func(n int64) {
		if values && c.Out.Proto < 3 {
			n *= 2
		}
		c.Out.Array(int(n))
	}
	tooBig := count < 0 && !c.Out.Fits(-count)
	write := func(name []byte, value V) bool {
		if values && c.Out.Proto >= 3 {
			c.Out.Array(2)
		}
		c.Out.Element(name)
		if values {
			writeValue(value)
		}
		tooBig = count < 0 && (c.Out.Len()-before > limit || c.Out.Over)
		return !tooBig
	}
	switch {
	case tooBig:
	case count < 0:
		header(-count)
		from.RandomRepeat(c.rng(), int(-count), write)
	case count >= int64(from.Len()):
		header(int64(from.Len()))
		from.Each(write)
	default:
		header(count)
		from.RandomDistinct(c.rng(), int(count), write)
	}
	if tooBig {
		// Repeated picks can ask for more than there is: without a limit a short
		// request would take all of the node's memory.
		c.Out.Truncate(start)
		c.Error(ErrReplyTooBig)
	}
}
