package command

import "math"

// streamNack is what XNACK is asked for.
type streamNack struct {
	count    func(deliveries int64) int64 // of a released entry
	first, n int                          // of the arguments that are IDs
	force    bool
}

// parse reads the arguments from the mode on; when ok is false an error has been answered.
func (q *streamNack) parse(c *Ctx) (ok bool) {
	switch mode := c.Args[3]; {
	case EqualFold(mode, "SILENT"):
		q.count = func(n int64) int64 { return max(n, 1) - 1 }
	case EqualFold(mode, "FAIL"):
		q.count = func(n int64) int64 { return n }
	case EqualFold(mode, "FATAL"):
		q.count = func(int64) int64 { return math.MaxInt64 }
	default:
		c.Error("ERR mode must be SILENT, FAIL, or FATAL")
		return false
	}
	for o := c.Options(4); o.Next(); {
		switch {
		case o.Is("IDS") && o.Value():
			n, ok := c.IntWithin(o.Pos, 1, math.MaxInt32, "ERR numids must be a positive integer")
			if !ok {
				return false
			}
			if q.first, q.n = o.Pos+1, int(min(n, int64(len(c.Args)))); !o.Values(q.n) {
				c.Error("ERR number of IDs doesn't match numids")
				return false
			}
		case o.Is("FORCE"):
			q.force = true
		case o.Is("RETRYCOUNT") && o.Value():
			n, ok := c.IntRange(o.Pos, 0, math.MaxInt64, "ERR Invalid RETRYCOUNT value, must be >= 0")
			if !ok {
				return false
			}
			q.count = func(int64) int64 { return n }
		default:
			c.Error(errorf("ERR Unrecognized XNACK option '%s'", text(c.Args[o.Pos])))
			return false
		}
	}
	if q.n == 0 {
		c.Error("ERR syntax error, expected IDS keyword")
	}
	return q.n > 0
}

func cmdXNack(c *Ctx) {
	key := c.Args[1]
	s, ok := c.writeStream(key)
	if !ok {
		return
	}
	if s == nil || s.Group(c.Args[2]) == nil {
		c.noGroup(key, c.Args[2])
		return
	}
	var q streamNack
	if !q.parse(c) {
		return
	}
	ids, ok := c.parseIDs(q.first, q.first+q.n)
	if !ok {
		return
	}
	g, released := s.Group(c.Args[2]), int64(0)
	for _, id := range ids {
		if p, _, pending := g.Pending(id); pending || q.force && s.Has(id) {
			g.Release(id, q.count(p.Count))
			released++
		}
	}
	if released > 0 {
		c.EffectSelf()
		c.Touched(c.DB, key)
		c.pendingChanged(key)
	}
	c.Out.Int(released)
}

// redelivered is an entry's number of deliveries after one more. It stays at the count of XNACK FATAL.
func redelivered(count int64) int64 {
	if count == math.MaxInt64 {
		return count
	}
	return count + 1
}
