package keyspace

import (
	"cmp"
	"slices"
	"unsafe"
)

// MaxFieldExpire is the latest expiry of a field, in the year 10889: Redis loads no later one from a file.
const MaxFieldExpire int64 = 1<<48 - 1

// fieldTimes is what a hash has only while a field of it has an expiry.
type fieldTimes struct {
	n           int       // fields with an expiry
	first, last int64     // the earliest and the latest; 0 before the first retime
	packed      []int64   // packed form: the expiry of each entry
	order       *schedule // table form: the records with an expiry
}

// schedule has records in the order of a time.
type schedule struct {
	ordered[deadline, struct{}]
	bytes int64
}

type deadline struct {
	at int64
	r  *header
}

// compareDeadlines orders records of one time by their address, which spares reading them.
func compareDeadlines(a, b deadline) int {
	return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(Ref{h: a.r}.Address(), Ref{h: b.r}.Address()))
}

func (s *schedule) add(u *Undo, at int64, r *header) {
	if s.cmp == nil {
		s.ordered = newOrdered[deadline, struct{}](compareDeadlines, &s.bytes)
	}
	putOrdered(u, &s.ordered, deadline{at, r}, struct{}{})
}

// before counts the records whose time is earlier than at.
func (s *schedule) before(at int64) int {
	c, n, _ := placeOrdered(&s.ordered, deadline{at: at})
	for _, chunk := range s.chunks[:c] {
		n += len(chunk)
	}
	return n
}

func (t *fieldTimes) memory() int64 {
	size := int64(allocSize(int(unsafe.Sizeof(*t))) + allocSize(8*cap(t.packed)))
	if t.order != nil {
		size += int64(allocSize(int(unsafe.Sizeof(*t.order)))) + t.order.bytes
	}
	return size
}

// Expiring is the number of fields that have an expiry.
func (h *Hash) Expiring() int {
	if h.times == nil {
		return 0
	}
	return h.times.n
}

// FirstExpiry is the earliest expiry of a field, or NoExpire.
func (h *Hash) FirstExpiry() int64 {
	if h.times == nil {
		return NoExpire
	}
	return h.times.first
}

// ExpireAt is the expiry of field in unix milliseconds; NoExpire if it has none or is absent.
func (h *Hash) ExpireAt(field []byte) int64 {
	if h.times == nil {
		return NoExpire
	}
	if h.fields != nil {
		if slot := h.fields.find(h.fields.hashOf(field), field); slot != nil {
			return (*slot).expireAt()
		}
	} else if e, found := packedFind(h.packed, field); found {
		return h.times.packed[packedIndex(h.packed, e)]
	}
	return NoExpire
}

// fieldExpiry brings a time into the range that a file can hold, where 0 means none.
func fieldExpiry(at int64) int64 {
	if at == NoExpire {
		return at
	}
	return min(max(at, 1), MaxFieldExpire)
}

// SetExpire gives field an expiry, in the past or not, which is brought into the range from 1 to
// MaxFieldExpire; NoExpire removes it. It reports whether field is there.
func (h *Hash) SetExpire(field []byte, atMs int64) bool {
	h.memberWillChange(field)
	u := h.willChange()
	at := fieldExpiry(atMs)
	if h.fields == nil {
		e, found := packedFind(h.packed, field)
		if found {
			h.timePacked(packedIndex(h.packed, e), at)
		}
		return found
	}
	slot := h.fields.find(h.fields.hashOf(field), field)
	if slot == nil {
		return false
	}
	h.unschedule(*slot)
	*slot = h.fields.withExpiry(u, *slot, at)
	h.schedule(*slot)
	h.retime()
	return true
}

// withExpiry changes the expiry of a record, and returns it or the one that is to take its place.
func (f *fields) withExpiry(u *Undo, r *header, at int64) *header {
	if r.boxed() {
		if was := r.expireAt(); u != nil {
			u.add(func() { r.box().setExpire(was) }, 0)
		}
		r.box().setExpire(at)
		return r
	}
	return f.rewrite(u, r, r.keyBytes(), r.str(), at)
}

// EachWithExpiry is Each, with the expiry of every field or NoExpire.
func (h *Hash) EachWithExpiry(fn func(field, value []byte, atMs int64) bool) {
	if h.fields != nil {
		h.fields.each(func(r *header) bool { return fn(r.keyBytes(), r.str(), r.expireAt()) })
		return
	}
	i := -1
	packedEach(h.packed, func(field, value []byte) bool {
		if i++; h.times == nil {
			return fn(field, value, NoExpire)
		}
		return fn(field, value, h.times.packed[i])
	})
}

// timePacked sets the expiry of entry i of the packed form, which may just have been appended.
func (h *Hash) timePacked(i int, at int64) {
	if h.times == nil {
		h.times = &fieldTimes{}
	}
	t := h.times
	if n := h.Len(); n > cap(t.packed) { // as in packedGrow, doubling would waste too much
		t.packed = append(make([]int64, 0, allocSize(8*(n+n/8))/8), t.packed...)
	}
	for len(t.packed) < h.Len() {
		t.packed = append(t.packed, NoExpire)
	}
	t.packed[i] = at
	h.retime()
}

// schedule notes a record of the table form if it has an expiry. retime must follow.
func (h *Hash) schedule(r *header) {
	if !r.hasExpire() {
		return
	}
	if h.times == nil {
		h.times = &fieldTimes{}
	}
	if h.times.order == nil {
		h.times.order = &schedule{}
	}
	h.times.order.add(h.undo(), r.expireAt(), r)
}

// unschedule is the opposite.
func (h *Hash) unschedule(r *header) {
	if r.hasExpire() {
		removeOrdered(h.undo(), &h.times.order.ordered, deadline{r.expireAt(), r})
	}
}

// retime is reckon after expiries may have changed: it also moves the hash in its database's schedule.
func (h *Hash) retime() {
	if t := h.times; t != nil {
		was := t.first
		t.sumUp()
		if s := h.store(); s != nil && t.first != was {
			s.unschedule(was, &h.header)
			if t.n > 0 {
				s.schedule(t.first, &h.header)
			}
		}
		if t.n == 0 {
			h.times = nil
		}
	}
	h.reckon()
}

func (t *fieldTimes) sumUp() {
	if t.order != nil {
		first, _, _ := firstOrdered(&t.order.ordered)
		last, _, _ := lastOrdered(&t.order.ordered)
		t.n, t.first, t.last = t.order.n, first.at, last.at
		return
	}
	t.n, t.first, t.last = 0, 0, 0
	for _, at := range t.packed {
		if at != NoExpire {
			t.n, t.first, t.last = t.n+1, min(cmp.Or(t.first, at), at), max(t.last, at)
		}
	}
}

// LivesUntil is the last millisecond in which a key is there for clients, or NoExpire: its expiry, or if
// that comes first, that of the last field of a hash whose fields all have one.
func (r Ref) LivesUntil() int64 {
	at := r.h.expireAt()
	if h := r.h.expiringHash(); h != nil && h.times.n == h.Len() && (at == NoExpire || h.times.last < at) {
		return h.times.last
	}
	return at
}

// ExpiringHashes is the number of hashes in which a field has an expiry.
func (db *DB) ExpiringHashes() int { return db.size(frozen, expiringHashes) }

// DueHash finds the hash with the earliest expiry of a field; false unless nowMs is after that. It leaves
// out frozen and hidden keys.
func (db *DB) DueHash(nowMs int64) (Ref, bool) {
	for {
		first, _, ok := firstOrdered(&db.hashes.ordered)
		if !ok || first.at >= nowMs {
			return Ref{h: first.r}, false
		}
		if !db.exempt(first.r) {
			return db.Lookup(first.r.keyBytes()) // see store.readers
		}
		removeOrdered(db.undo(), &db.hashes.ordered, first)
		db.parked.add(db.undo(), first.at, first.r)
	}
}

// exempt is Keyspace.Exempt of a box in the database.
func (db *DB) exempt(h *header) bool {
	return db.bySlot && db.ks.exempt.class(int(h.box().hashSlot-1)) != active
}

// unpark schedules the parked hashes again that are no longer frozen or hidden.
func (db *DB) unpark() {
	var back []deadline
	eachOrdered(&db.parked.ordered, func(d deadline, _ *struct{}) bool {
		if !db.exempt(d.r) {
			back = append(back, d)
		}
		return true
	})
	for _, d := range back {
		removeOrdered(db.undo(), &db.parked.ordered, d)
		db.hashes.add(db.undo(), d.at, d.r)
	}
}

// schedule notes a hash of the store with the earliest expiry of its fields. During a rollback it only
// counts the hash, because the schedule has steps of its own.
func (s *store) schedule(at int64, h *header) {
	if !s.reverting() {
		s.hashes.add(s.undo(), at, h)
	}
	if b := h.box(); b.state&created != 0 {
		b.state |= scheduled
	}
	s.countExpiringHash(h, 1)
}

// unschedule is the opposite, if the hash is noted.
func (s *store) unschedule(at int64, h *header) {
	if d := (deadline{at, h}); s.reverting() || removeOrdered(s.undo(), &s.hashes.ordered, d) || removeOrdered(s.undo(), &s.parked.ordered, d) {
		s.countExpiringHash(h, -1)
	}
}

func (s *store) countExpiringHash(h *header, n int) {
	if s.bySlot {
		s.slots.count(s.slots.partOf(int(h.box().hashSlot-1)), expiringHashes, n)
	}
}

// HasExpiringFields tells whether a field of any hash has an expiry, also of a hidden one.
func (ks *Keyspace) HasExpiringFields() bool {
	return slices.ContainsFunc(ks.dbs, func(db *DB) bool { return db.size(hidden, expiringHashes) > 0 })
}
