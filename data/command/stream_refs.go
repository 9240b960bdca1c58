package command

import (
	"math"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// references is what removing entries does about the groups that still refer to them.
type references uint8

const (
	refsUnsaid references = iota // as refsKeep
	refsKeep                     // KEEPREF: entries go and stay pending
	refsDelete                   // DELREF: they are pending no longer, in any group
	refsAcked                    // ACKED: only those go that every group has read and acknowledged
)

var wordACKED = []byte("ACKED")

// parse takes the option if it is one of the three, and the first of them.
func (r *references) parse(o *Options) bool {
	switch {
	case *r != refsUnsaid:
		return false
	case o.Is("KEEPREF"):
		*r = refsKeep
	case o.Is("DELREF"):
		*r = refsDelete
	case o.Is("ACKED"):
		*r = refsAcked
	}
	return *r != refsUnsaid
}

// dropReferences makes entries pending in no group, and records that.
func (c *Ctx) dropReferences(key []byte, s *keyspace.Stream, ids []keyspace.StreamID) {
	var acked []keyspace.StreamID
	s.EachGroup(func(g *keyspace.StreamGroup) bool {
		acked = acked[:0]
		for _, id := range ids {
			if g.Ack(id) {
				acked = append(acked, id)
			}
		}
		if len(acked) > 0 {
			c.effectAck(key, g, acked)
			c.Touched(c.DB, key)
		}
		return true
	})
}

// trimStream removes what the options say. It returns how many entries went, and whether one went
// from behind another that stays.
func (a *streamAdd) trimStream(c *Ctx, key []byte, s *keyspace.Stream) (removed int64, gaps bool) {
	switch {
	case !a.trims:
		return 0, false
	case a.refs == refsAcked:
		// An effect says how many entries are left, and must come to that however they lie in blocks.
		return s.TrimAcked(a.trim, c.Mode == Replay)
	case a.refs == refsDelete:
		removed, pending := s.TrimPending(a.trim)
		c.dropReferences(key, s, pending)
		return removed, false
	}
	return s.Trim(a.trim), false
}

// streamDeletion is what XDELEX and XACKDEL are asked for.
type streamDeletion struct {
	refs     references
	first, n int // of the arguments that are IDs
}

// What XDELEX and XACKDEL answer for each ID.
const (
	entryUnknown    = -1
	entryDeleted    = 1
	entryReferenced = 2
)

// parse reads the options; when ok is false an error has been answered.
func (q *streamDeletion) parse(c *Ctx, from int) (ok bool) {
	for o := c.Options(from); o.Next(); {
		switch {
		case q.refs.parse(&o):
		case o.Is("IDS") && o.Value():
			n, ok := c.IntWithin(o.Pos, 1, math.MaxInt64, "ERR Number of IDs must be a positive integer")
			if !ok {
				return false
			}
			if q.first, q.n = o.Pos+1, int(min(n, int64(len(c.Args)))); !o.Values(q.n) {
				c.Error("ERR The `numids` parameter must match the number of arguments")
				return false
			}
		default:
			c.SyntaxError()
			return false
		}
	}
	return true // the arity leaves no way to get here without IDS
}

func cmdXDelEx(c *Ctx) {
	var q streamDeletion
	switch s, ok := c.writeStream(c.Args[1]); {
	case !ok || !q.parse(c, 2):
	case s == nil:
		q.allUnknown(c)
	default:
		q.delete(c, s, nil)
	}
}

func cmdXAckDel(c *Ctx) {
	var q streamDeletion
	switch s, g, ok := c.readGroup(c.Args[1], c.Args[2]); {
	case !ok || !q.parse(c, 3):
	case g == nil:
		q.allUnknown(c)
	default:
		q.delete(c, s, g)
	}
}

func (q *streamDeletion) allUnknown(c *Ctx) {
	c.Out.Array(q.n)
	for range q.n {
		c.Out.Int(entryUnknown)
	}
}

// delete removes the entries, with XACK and XDEL as effects. With a group, only those count that
// are pending in it, and they are acknowledged first.
func (q *streamDeletion) delete(c *Ctx, s *keyspace.Stream, g *keyspace.StreamGroup) {
	key := c.Args[1]
	ids, ok := c.parseIDs(q.first, q.first+q.n)
	if !ok {
		return
	}
	var taken, deleted []keyspace.StreamID
	read := s.ReadByAll()
	c.Out.Array(q.n)
	for _, id := range ids {
		if g != nil && !g.Ack(id) {
			c.Out.Int(entryUnknown)
			continue
		}
		taken = append(taken, id)
		switch {
		case q.refs == refsAcked && (read.Less(id) || s.PendingInAny(id)):
			c.Out.Int(entryReferenced)
		case s.Delete(id):
			deleted = append(deleted, id)
			c.Out.Int(entryDeleted)
		case g != nil: // it was pending and gone already
			c.Out.Int(entryDeleted)
		default:
			c.Out.Int(entryUnknown)
		}
	}
	if g != nil && len(taken) > 0 {
		c.effectAck(key, g, taken)
		c.Touched(c.DB, key)
	}
	if q.refs == refsDelete {
		c.dropReferences(key, s, taken)
	}
	if len(deleted) > 0 {
		c.endEffect(appendIDs(c.beginEffect(wordXDEL, key), deleted), true)
		c.Changed(EventStream, "xdel", key)
	}
}
