package command

import (
	"math"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// The CLAIM option of XREADGROUP. Its effect is XCLAIM, as for any delivery.

// parseClaim reads argument i as the option's value; when ok is false an error has been answered.
func (r *streamRead) parseClaim(c *Ctx, i int, grouped bool) (ok bool) {
	if !grouped {
		c.Error("ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.")
		return false
	}
	if r.minIdle, r.claims = c.integer(i, "ERR min-idle-time is not an integer or out of range"); r.claims && r.minIdle < 0 {
		c.Error("ERR min-idle-time must be a positive integer")
		return false
	}
	return r.claims
}

// idleEntries returns the pending entries to claim, the longest idle first.
func (r *streamRead) idleEntries(c *Ctx, g *keyspace.StreamGroup) (ids []keyspace.StreamID) {
	if !r.claims {
		return nil
	}
	g.EachClaimable(func(id keyspace.StreamID, p keyspace.StreamPending) bool {
		if r.minIdle > 0 && p.Time > c.Now-r.minIdle {
			return false
		}
		ids = append(ids, id)
		return r.more(len(ids))
	})
	return ids
}

// nextClaim is when a pending entry of stream i will have been idle long enough, in Unix
// milliseconds; 0 if none will.
func (r *streamRead) nextClaim(i int) (at int64) {
	if r.claims {
		r.streams[i].group.EachClaimable(func(_ keyspace.StreamID, p keyspace.StreamPending) bool {
			if p.Time <= math.MaxInt64-r.minIdle {
				at = p.Time + r.minIdle
			}
			return false
		})
	}
	return at
}

// claimIdle answers idle entries, delivers them, and returns how many fitted into the reply.
func claimIdle(d *deliveries, s *keyspace.Stream, ids []keyspace.StreamID) (claimed int) {
	c := d.c
	for _, id := range ids {
		if c.Out.Over {
			break
		}
		p, _, _ := d.group.Pending(id)
		s.Range(id, id, func(e *keyspace.StreamEntry) bool {
			c.claimedEntry(e, max(0, c.Now-p.Time), p.Count)
			return false
		})
		d.assign(id, redelivered(p.Count))
		claimed++
	}
	return claimed
}

// claimedEntry answers an entry with its idle time and its number of earlier deliveries.
func (c *Ctx) claimedEntry(e *keyspace.StreamEntry, idle, count int64) {
	c.Out.Array(4)
	c.streamIDAndFields(e)
	c.Out.Int(idle)
	c.Out.Int(count)
}
