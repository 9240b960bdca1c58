package command

import "github.com/redoubtdb/redoubt/internal/resp"

func cmdZScan(c *Ctx) {
	cursor, ok := c.parseCursor(2)
	if !ok {
		return
	}
	z, ok := c.readZSet(c.Args[1])
	if !ok {
		return
	}
	if z == nil {
		c.beginScan().endScan(0)
		return
	}
	so := scanOptions{cursor: cursor}
	if !so.parse(c, 3, so.parseNoScores) {
		return
	}
	// What Redis keeps in compact form it shows as it is kept.
	appendScore := resp.AppendDouble17
	if z.Encoding() == "listpack" {
		appendScore = resp.AppendPackedScore
	}
	var text [32]byte
	s := c.beginScan()
	visit := func(member []byte, score float64) {
		if !so.match(member) {
			return
		}
		s.n++
		c.Out.Element(member)
		if !so.noScores {
			s.n++
			c.Out.Bulk(appendScore(text[:0], score))
		}
	}
	s.endScan(so.step(c.cursors(c.KS.ElementCursors()), z.Len(), func(point uint64, count int) uint64 { return z.Scan(point, count, visit) }))
}

// parseNoScores reads the option that only ZSCAN has.
func (so *scanOptions) parseNoScores(c *Ctx, o *Options) (ok bool) {
	if !o.Is("NOSCORES") {
		c.SyntaxError()
		return false
	}
	so.noScores = true
	return true
}

func cmdZRandMember(c *Ctx) {
	if len(c.Args) == 2 {
		z, ok := c.readZSet(c.Args[1])
		switch {
		case !ok:
		case z == nil:
			c.Out.Null()
		default:
			member, _ := z.At(c.rng().IntN(z.Len()))
			c.Out.Element(member)
		}
		return
	}
	count, withScores, ok := c.randomCountOf("WITHSCORES")
	if !ok {
		return
	}
	z, ok := c.readZSet(c.Args[1])
	if !ok {
		return
	}
	if z == nil || count == 0 {
		c.Out.Array(0)
		return
	}
	randomElements(c, z, count, withScores, c.Out.Double, MaxString)
}
