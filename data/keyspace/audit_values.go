package keyspace

import (
	"math"

	"github.com/redoubtdb/redoubt/data/listpack"
)

// The invariants of each type, see Audit. The lengths of tables and streams are not among them, because they take
// many steps to count: see valueSum.expectElements.

// ofCompact compares the length of a compact value with the elements for which each calls its argument.
func (a *Audit) ofCompact(o Object, each func(count func() bool)) []invariant {
	return []invariant{overall(func() bool {
		n := 0
		each(func() bool { n++; return true })
		a.work += n * elementWork / 4
		return n == o.Len()
	})}
}

func (a *Audit) ofHash(h *Hash) []invariant {
	if h.fields == nil {
		return a.ofCompact(h, func(count func() bool) { h.Each(func(_, _ []byte) bool { return count() }) })
	}
	f := h.fields
	return []invariant{a.inTable(&f.table, func(r *header) bool {
		return f.finds(r) && (!r.hasExpire() || h.times != nil && getOrdered(&h.times.order.ordered, deadline{r.expireAt(), r}) != nil)
	})}
}

// finds reports whether a lookup of a record's name leads to it.
func (f *fields) finds(r *header) bool { return f.peek(f.hashOf(r.keyBytes()), r.keyBytes()) == r }

func ofFieldTimes(h *Hash) (all []invariant) {
	t := h.times
	if t == nil {
		return nil
	}
	all = append(all, overall(func() bool {
		want := *t
		want.sumUp()
		return t.n == want.n && t.first == want.first && t.last == want.last
	}))
	if t.order == nil {
		return all
	}
	return append(all, inOrdered(&t.order.ordered, func(d deadline, _ struct{}) bool { return d.r.expireAt() == d.at && h.fields.finds(d.r) }))
}

func (a *Audit) ofSet(s *Set) []invariant {
	if s.members == nil {
		return a.ofCompact(s, func(count func() bool) { s.Each(func([]byte) bool { return count() }) })
	}
	return []invariant{a.inTable(&s.members.table, s.members.finds)}
}

// ofZSet checks that each rank has a record of the table, with its score, and that a search for it leads to that rank.
// So the records are distinct, and with equal counts they are all of the table's.
func (a *Audit) ofZSet(z *ZSet) []invariant {
	l := z.large
	if l == nil {
		return a.ofCompact(z, func(count func() bool) {
			for at := 0; at < len(z.packed); at = zpackedAt(z.packed, at).end {
				count()
			}
		})
	}
	return []invariant{
		overall(func() bool { return l.count == 0 || l.tree.root.size() == l.count && l.tree.rank(&ZEnd) == l.count }),
		{l.count, func(rank int) bool {
			score, r := l.tree.at(rank)
			a.work += elementWork + len(r.keyBytes())
			place := zBeforeEntry(score, r.keyBytes())
			return math.Float64bits(score) == math.Float64bits(scoreOf(r)) && l.peek(l.hashOf(r.keyBytes()), r.keyBytes()) == r &&
				l.tree.rank(&place) == rank && l.tree.separates(rank)
		}},
	}
}

// separates reports whether the inner nodes above a rank have the first members of their children.
func (t *zTree) separates(rank int) bool {
	for n := t.root; n.kids != nil; {
		i, within := n.childAt(rank)
		child := n.kids[i].node
		if within == 0 && (n.scores[i] != child.scores[0] || n.records[i] != child.records[0] || n.kids[i].size != child.size()) {
			return false
		}
		n, rank = child, within
	}
	return true
}

// ofList checks the counts, and the lengths by which a node is read backward.
func (a *Audit) ofList(l *List) []invariant {
	return []invariant{
		overall(func() bool {
			n := 0
			for i := range l.nodes() {
				n += l.stored(i).n
			}
			return n == l.Len()
		}),
		{l.nodes(), func(i int) bool {
			nd, n := l.node(i), 0
			for at := 0; at < len(nd.b); n++ {
				next := nd.next(at)
				if nd.prev(next) != at {
					return false
				}
				at = next
			}
			a.work += n * elementWork / 4
			return n == nd.n
		}},
	}
}

func (a *Audit) ofStream(s *Stream) []invariant {
	all := []invariant{
		overall(func() bool {
			var first StreamID
			s.Range(StreamID{}, MaxStreamID, func(e *StreamEntry) bool { first = e.ID; return false })
			return first == s.first
		}),
		inOrdered(&s.blocks, func(master StreamID, b streamBlock) bool {
			check := blockCheck{b: b, off: listpack.HeaderSize}
			err := check.block(master)
			a.work += check.seen * elementWork / 4
			return err == nil
		}),
	}
	s.EachGroup(func(g *StreamGroup) bool {
		all = append(all, ofGroup(g)...)
		return true
	})
	if ps := s.producers; ps != nil {
		all = append(all, inOrdered(&ps.byAge, func(r *producerRecord, _ struct{}) bool {
			return s.record(r.of.name, r.iid) == r && getOrdered(&r.of.byAge, r) != nil && r.of.byIID.n == r.of.byAge.n
		}))
	}
	return all
}

// ofGroup checks the consumers' pending entries and the claim index against the group's pending entries.
func ofGroup(g *StreamGroup) []invariant {
	return []invariant{
		overall(func() bool {
			n := g.released
			g.EachConsumer(func(c *StreamConsumer) bool { n += c.pending.n; return true })
			return n == g.pending.n && g.stream.Group(g.name) == g
		}),
		inOrdered(&g.consumers, func(_ []byte, c *StreamConsumer) bool { return g.numbers[c.number] == c }),
		inOrdered(&g.pending, func(id StreamID, p StreamPending) bool {
			owned := p.consumer == noConsumer || getOrdered(&g.numbers[p.consumer].pending, id) != nil
			return owned && (g.byTime == nil || getOrdered(g.byTime, delivery{p.Time, id}) != nil || !g.stream.Has(id))
		}),
		inOrdered(g.byTime, func(d delivery, _ struct{}) bool {
			p := getOrdered(&g.pending, d.id)
			return p != nil && p.Time == d.time
		}),
	}
}
