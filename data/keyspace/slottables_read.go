package keyspace

import (
	"math/rand/v2"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// This file visits and draws the keys of a store in all classes up to a given one.

// eachTable calls fn with each table of keys until it returns false.
func (s *store) eachTable(most class, fn func(*table) bool) {
	if s.slots == nil {
		fn(&s.keys)
		return
	}
	for p := s.slots.partOf(0); p != nil; p = s.slots.after(p) {
		if p.class <= most && !fn(&p.tables[allKeys]) {
			return
		}
	}
}

// each calls fn with each record until it returns false.
func (s *store) each(most class, fn func(*header) bool) {
	if s.inlines() {
		s.keyspace().walks.Add(1)
		defer s.keyspace().walks.Add(-1)
	}
	s.eachTable(most, func(t *table) bool { return t.eachIn(0, t.n, fn) })
}

// slotBits is the width of a slot's number in a cursor.
const slotBits = 14

// scan is table.scan over the tables of a kind.
func (s *store) scan(most class, k kind, cursor uint64, count int, fn func(*header)) uint64 {
	if s.slots == nil {
		return s.plain(k).scan(cursor, count, fn)
	}
	return s.slots.scan(most, k, allSlots, cursor, count, fn)
}

// scan is table.scan over the tables of a kind, for the keys in a range of slots.
//
// A cursor is the first slot that is not finished, the number of further slots
// that are scanned along with it, and their cursor in a table. That is a point in the hash space, so it
// holds for these slots in whichever part they are at the next call. If the part has been divided,
// the slots after the first new part start again.
func (st *slotTables) scan(most class, k kind, within slot.Range, cursor uint64, count int, fn func(*header)) uint64 {
	if st.total.upTo(most, k) == 0 {
		return 0
	}
	first, at := max(within.First, int(cursor%slot.Count)), cursor>>(2*slotBits)
	last := first + int(cursor>>slotBits%slot.Count)
	for count = max(count, 1); count > 0; {
		p := st.partOf(first)
		if end := min(p.Last, within.Last); at == 0 || last > end {
			last = end
		}
		if p.class <= most && p.counts[k] > 0 {
			var seen int
			if at, seen = p.scan(k, slot.Range{First: first, Last: last}, at, count, fn); at != 0 {
				return at<<(2*slotBits) | uint64(last-first)<<slotBits | uint64(first)
			}
			count -= seen
		}
		if first, at = last+1, 0; first > within.Last {
			return 0
		}
	}
	return uint64(first)
}

// scan is table.scan of the keys in some of the part's slots. It also returns how many they were.
func (p *part) scan(k kind, r slot.Range, cursor uint64, count int, fn func(*header)) (next uint64, seen int) {
	whole := r == p.Range
	visit := func(h *header) {
		if !whole {
			if at := slot.Of(h.keyBytes()); at < r.First || at > r.Last {
				return
			}
		}
		seen++
		fn(h)
	}
	// Only a shared part, which is small, has other slots to skip.
	for next = p.tables[k].scan(cursor, count, visit); !whole && next != 0 && seen < count; {
		next = p.tables[k].scan(next, count-seen, visit)
	}
	return next, seen
}

// draw picks a table of a kind with a probability in proportion to its records. There must be one.
func (s *store) draw(most class, k kind, rng *rand.Rand) *table {
	st := s.slots
	if st == nil {
		return s.plain(k)
	}
	n, group := rng.IntN(st.total.upTo(most, k)), 0
	for ; n >= st.groups[group].upTo(most, k); group++ {
		n -= st.groups[group].upTo(most, k)
	}
	for _, p := range st.parts[group*partGroup:] {
		if p.class > most {
			continue
		}
		if n -= p.counts[k]; n < 0 {
			return &p.tables[k]
		}
	}
	panic("keyspace: the parts have fewer keys than their tally")
}

// random picks a record, each with the same probability; false when there is none.
func (s *store) random(most class, k kind, rng *rand.Rand) ([]byte, Ref, bool) {
	if s.size(most, k) == 0 {
		return nil, Ref{}, false
	}
	h := s.draw(most, k, rng).random(rng)
	return h.keyBytes(), Ref{h: h}, true
}
