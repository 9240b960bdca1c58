package keyspace

import (
	"bytes"
	"math"
	"runtime"
	"slices"
)

// Audit checks the structures that repeat or index data against those that a Checksum reads, such as a sorted set's tree
// against its table. It works in bounded steps between commands.
//
// Each comparison is of the present state, and an Audit holds only names and positions between steps. So writes cannot
// cause a false report, and cost nothing extra. An element that they move may be left to the next Audit.
type Audit struct {
	// Report hears of each inconsistent key, possibly several times. It must not keep the name.
	Report func(db int, name []byte)
	// Derived, unless nil, checks a key against structures outside this package, and returns its work as for Step.
	Derived func(db int, ref Ref) (consistent bool, work int)

	db      int
	inDB    auditCursor
	large   [][]byte // keys of db whose values take several steps
	inLarge auditCursor
	work    int
}

// An invariant holds at each of a number of positions, such as the buckets of a table.
type invariant struct {
	positions int
	holds     func(at int) bool
}

// invariants returns those of one structure by their number, and false beyond the last.
type invariants func(n int) (invariant, bool)

func listed(all ...invariant) invariants {
	return func(n int) (invariant, bool) {
		if n >= len(all) {
			return invariant{}, false
		}
		return all[n], true
	}
}

func overall(holds func() bool) invariant { return invariant{1, func(int) bool { return holds() }} }

// inTable has a position for each bucket.
func (a *Audit) inTable(t *table, holds func(*header) bool) invariant {
	return invariant{int(t.n), func(at int) bool {
		return t.eachIn(uint64(at), uint64(at)+1, func(h *header) bool {
			a.work += elementWork + len(h.keyBytes())
			return holds(h)
		})
	}}
}

// inOrdered has a position for each element of a map, which may be nil. It also checks that a search finds the element.
func inOrdered[K, V any](o *ordered[K, V], holds func(K, V) bool) invariant {
	if o == nil || len(o.chunks) == 0 {
		return invariant{}
	}
	last := len(o.chunks) - 1
	return invariant{last*orderedChunk + len(o.chunks[last]), func(at int) bool {
		chunk, i := o.chunks[at/orderedChunk], at%orderedChunk
		if i >= len(chunk) {
			return true
		}
		c, j, _ := placeOrdered(o, chunk[i].key)
		return holds(chunk[i].key, chunk[i].val) && c*orderedChunk+j == at
	}}
}

// auditCursor goes through the positions downward, so it ends however fast a structure grows.
type auditCursor struct {
	invariant int
	left      int // positions; 0: the invariant has not been begun
}

// advance checks positions until the work reaches limit, or one fails.
func (a *Audit) advance(c *auditCursor, all invariants, limit int) (consistent, done bool) {
	for ; ; c.invariant++ {
		inv, found := all(c.invariant)
		if !found {
			return true, true
		}
		if c.left == 0 || c.left > inv.positions {
			c.left = inv.positions
		}
		for ; c.left > 0; c.left-- {
			if a.work >= limit {
				return true, false
			}
			if a.work += elementWork; !inv.holds(c.left - 1) {
				return false, true
			}
		}
	}
}

// Step does about as much work as Checksum.Step, and reports whether the Audit is complete.
func (a *Audit) Step(ks *Keyspace, work int) (done bool) {
	defer runtime.KeepAlive(ks)
	for limit := a.work + work; a.work < limit && a.db < len(ks.dbs); {
		s := ks.dbs[a.db].store
		if len(a.large) > 0 {
			if h := s.peek(a.large[0]); h == nil || a.value(h, &a.inLarge, limit) {
				a.large, a.inLarge = a.large[1:], auditCursor{}
			}
		} else if _, done := a.advance(&a.inDB, a.ofStore(s), limit); done && len(a.large) == 0 {
			a.db, a.inDB = a.db+1, auditCursor{}
		}
	}
	return a.db >= len(ks.dbs)
}

// peek looks a key up without side effects.
func (s *store) peek(key []byte) *header {
	hash := s.hash(key)
	return s.keysOf(hash).peek(hash, key)
}

func (t *table) peek(hash uint64, key []byte) *header {
	if slot := t.find(hash, key); slot != nil {
		return *slot
	}
	return nil
}

// expect reports a key unless it is consistent. It returns true, so that the other keys are checked too.
func (a *Audit) expect(h *header, consistent bool) bool {
	if !consistent {
		a.Report(a.db, h.keyBytes())
	}
	return true
}

// ofStore has an invariant for each schedule and each table of a database.
func (a *Audit) ofStore(s *store) invariants {
	schedules := [...]*schedule{&s.hashes, &s.parked}
	return func(n int) (invariant, bool) {
		if n < len(schedules) {
			inv := inOrdered(&schedules[n].ordered, func(d deadline, _ struct{}) bool {
				h := d.r.expiringHash()
				return a.expect(d.r, h != nil && h.times.first == d.at && s.peek(d.r.keyBytes()) == d.r)
			})
			// A wrong order is reported for the keys that it hides.
			return invariant{inv.positions, func(at int) bool { inv.holds(at); return true }}, true
		}
		n -= len(schedules)
		keys, expires := &s.keys, &s.expires
		if st := s.slots; st != nil && n/2 < len(st.parts) {
			keys, expires = &st.parts[n/2].tables[allKeys], &st.parts[n/2].tables[expiringKeys]
		} else if n/2 > 0 {
			return invariant{}, false
		}
		if n%2 == 0 {
			return a.inTable(keys, func(h *header) bool { return a.expect(h, a.key(s, h)) }), true
		}
		return a.inTable(expires, func(h *header) bool { return a.expect(h, h.hasExpire() && s.peek(h.keyBytes()) == h) }), true
	}
}

// auditedAtOnce is the size up to which a value is checked with its key.
const auditedAtOnce = 16 << 10

// key checks that lookups and expiry find a key, and sees to its value.
func (a *Audit) key(s *store, h *header) bool {
	if s.peek(h.keyBytes()) != h || h.hasExpire() && !s.willExpire(h) {
		return false
	}
	if hash := h.expiringHash(); hash != nil {
		if d := (deadline{hash.times.first, h}); getOrdered(&s.hashes.ordered, d) == nil && getOrdered(&s.parked.ordered, d) == nil {
			return false
		}
	}
	switch {
	case h.typ() == TypeString:
	case h.boxed() && h.box().size > auditedAtOnce:
		a.large = append(a.large, bytes.Clone(h.keyBytes()))
	default:
		a.value(h, new(auditCursor), math.MaxInt)
	}
	if a.Derived == nil {
		return true
	}
	consistent, work := a.Derived(a.db, Ref{h: h})
	a.work += work
	return consistent
}

// willExpire reports whether TakeDue will find a key in time.
func (s *store) willExpire(h *header) bool {
	hash, at, bounds := s.hash(h.keyBytes()), h.expireAt(), s.bounds
	if st := s.slots; st != nil {
		p := st.partOf(slotOf(hash))
		if bounds = p.bounds; p.class == active && !st.bounds.bounds(p.id, at) {
			return false
		}
	}
	return s.expiresOf(hash).peek(hash, h.keyBytes()) == h && bounds.leaves() > 0 && bounds.bounds(int(hash&uint64(bounds.leaves()-1)), at)
}

// bounds reports whether a leaf and all nodes above it are no later than at.
func (t minTree) bounds(leaf int, at int64) bool {
	i := t.leaves() + leaf
	for i > 0 && i < len(t) && t[i] <= at {
		i /= 2
	}
	return i == 0
}

// value continues the check of a value.
func (a *Audit) value(h *header, c *auditCursor, limit int) (done bool) {
	defer func() {
		if recover() != nil { // a wrong count leads out of bounds, which must not take the node down
			done = a.expect(h, false)
		}
	}()
	var all []invariant
	switch o := (Ref{h: h}).Object().(type) {
	case *Hash:
		all = slices.Concat(a.ofHash(o), ofFieldTimes(o))
	case *Set:
		all = a.ofSet(o)
	case *ZSet:
		all = a.ofZSet(o)
	case *List:
		all = a.ofList(o)
	case *Stream:
		all = a.ofStream(o)
	}
	// A step does at least the work of making the list, which is long for a stream with many groups.
	consistent, done := a.advance(c, listed(all...), max(limit, a.work+elementWork*len(all)))
	a.expect(h, consistent)
	return done
}
