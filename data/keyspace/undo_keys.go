package keyspace

import (
	"slices"
	"unsafe"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// keyLog is the part of an Undo for the keys of databases.
type keyLog struct {
	keys    stack[keyStep]
	pinSets stack[pinsImage]
	// flushed has the stores whose arenas Commit drops, by the stores that have replaced them.
	flushed map[*store]*store
	// rewritten has inline records that a step has a copy of. It is kept only by a log that has grown large.
	rewritten map[*header]struct{}
}

// keyspace is the owner of the store.
func (s *store) keyspace() *Keyspace { return s.cfg.keyspace() }

// undo returns the log that needs steps for changes of the store, or nil. Those of NewDB need none.
func (s *store) undo() *Undo {
	if s.arena == nil {
		return nil
	}
	return s.keyspace().recording
}

// reverting reports whether a rollback is running.
func (s *store) reverting() bool { return s.keyspace().undo != nil && s.keyspace().undo.reverting }

// keyStep gives a key its former record.
type keyStep struct {
	db     *DB
	bytes  []byte // the record if it was inline, else the key
	box    *box   // nil if the key was inline or absent
	expire int64  // of box
	shapes [expiringKeys + 1]tableShape
	inline bool
}

// keyWillChange precedes replacing or removing a record, and changing the expiry of a box.
func (db *DB) keyWillChange(hash uint64, h *header) {
	if db.ks.recording != nil {
		db.saveRecord(hash, h, false)
	}
}

// recordWillChange precedes a change of an inline record in place.
func (db *DB) recordWillChange(hash uint64, h *header) {
	if db.ks.recording != nil {
		db.saveRecord(hash, h, true)
	}
}

func (db *DB) saveRecord(hash uint64, h *header, inPlace bool) {
	switch u := db.undo(); {
	case u == nil:
	case h.boxed():
		if b := h.box(); b.state&created == 0 { // otherwise its key has a step
			u.mark(b, existing)
			u.saveKey(hash, keyStep{db: db, bytes: h.keyBytes(), box: b, expire: h.expireAt()})
		}
	case !inPlace: // it stays intact until Reclaim
		u.saveKey(hash, keyStep{db: db, bytes: h.slice(0, h.inlineLen()), inline: true})
	case u.needsCopy(h):
		u.saveKey(hash, keyStep{db: db, bytes: u.copyOf(h.slice(0, h.inlineLen())), inline: true})
	}
}

// needsCopy reports whether an inline record must be copied before a change. It keeps a loop over a few
// records from growing the log, and spares short units the map.
func (u *Undo) needsCopy(h *header) bool {
	if u.bytes < undoBuffer {
		return true
	}
	if _, copied := u.rewritten[h]; copied {
		return false
	}
	if u.rewritten == nil {
		u.rewritten = map[*header]struct{}{}
	}
	const entrySize = 24
	u.rewritten[h] = struct{}{}
	u.bytes += entrySize
	return true
}

// saveAbsent precedes adding a key, which must stay readable.
func (u *Undo) saveAbsent(db *DB, hash uint64, key []byte) {
	s, page := db.store, slotOf(hash)/usagePage
	switch {
	case !s.bySlot:
	case s.slots == nil:
		u.add(func() { s.slots = nil }, 0)
	case s.slots.usage[page] == nil:
		u.add(func() {
			s.slots.usage[page] = nil
			s.slots.bytes[allKeys] -= int64(unsafe.Sizeof(*s.slots.usage[page]))
		}, 0)
	}
	u.saveKey(hash, keyStep{db: db, bytes: key})
}

func (u *Undo) saveKey(hash uint64, k keyStep) {
	s := k.db.store
	if last := u.pinSets.last(); last == nil || last.pins != &s.pins {
		pushStep(u, &u.pinSets, s.pins.image())
	}
	k.shapes = [...]tableShape{s.keysOf(hash).shape(), s.expiresOf(hash).shape()}
	pushStep(u, &u.keys, k)
}

func (k keyStep) revert(*Undo) {
	db, key := k.db, k.bytes
	if k.inline {
		key = inlineAt(k.bytes).keyBytes()
	}
	hash, slot := db.find(key)
	if slot != nil {
		db.take(hash, *slot)
	}
	var h *header
	if k.inline {
		h = copyInline(db.arena, k.bytes)
	} else if k.box != nil {
		if h = &k.box.header; !h.matches(key) {
			k.box.setKey(key)
		}
		k.box.setExpire(k.expire)
	}
	if h != nil {
		db.insertKey(hash, h)
		db.admit(hash, h)
	}
	if db.bySlot {
		db.slots.reshape(db.slots.partOf(slotOf(hash)), k.shapes)
		return
	}
	db.keys.reshape(db.cfg.HashSeed, k.shapes[allKeys])
	db.expires.reshape(db.cfg.HashSeed, k.shapes[expiringKeys])
}

// tableShape is what the memory of a table depends on, apart from its keys.
type tableShape struct{ count, buckets, lastSegment, segments uint32 }

func (t *table) shape() tableShape {
	if t.n == 0 {
		return tableShape{}
	}
	return tableShape{uint32(t.count), uint32(t.n), uint32(len(t.segments[len(t.segments)-1])), uint32(cap(t.segments))}
}

// reshape gives a table a former shape. If it has other records than it had then, that is left to an earlier step.
func (t *table) reshape(seed *HashSeed, s tableShape) {
	switch {
	case uint32(t.count) != s.count || t.shape() == s:
		return
	case s.buckets == 0:
		t.segments, t.n, t.mask = nil, 0, 0
		return
	case t.n == 0:
		t.start()
	}
	for t.n < uint64(s.buckets) {
		t.split(seed)
	}
	for t.n > uint64(s.buckets) {
		t.join()
	}
	t.setLast(int(s.lastSegment))
	t.segments = withCapacity(t.segments, int(s.segments))
}

func (st *slotTables) reshape(p *part, shapes [expiringKeys + 1]tableShape) {
	for k, s := range shapes {
		p.tables[k].reshape(st.seed, s)
		st.settle(p, kind(k))
	}
}

// saveParts precedes a recut of parts to other ranges.
func (u *Undo) saveParts(st *slotTables, old []*part, ranges []slot.Range) {
	var oldRanges []slot.Range
	var shapes [][expiringKeys + 1]tableShape
	for _, p := range old {
		oldRanges = append(oldRanges, p.Range)
		shapes = append(shapes, [...]tableShape{p.tables[allKeys].shape(), p.tables[expiringKeys].shape()})
	}
	ranges = slices.Clone(ranges)
	u.add(func() {
		var parts []*part
		for _, r := range ranges {
			parts = append(parts, st.partOf(r.First))
		}
		st.recut(parts, oldRanges, u.ks.exempt)
		for i, r := range oldRanges {
			st.reshape(st.partOf(r.First), shapes[i])
		}
	}, len(old)*int(unsafe.Sizeof(shapes[0])+unsafe.Sizeof(ranges[0])))
}

// pinsImage restores the capacities of pins, in the way of table.reshape.
type pinsImage struct {
	pins             *pins
	n, chunks, first int
}

func (p *pins) image() pinsImage {
	im := pinsImage{pins: p, n: p.n, chunks: cap(p.chunks)}
	if p.n > 0 {
		im.first = cap(p.chunks[0])
	}
	return im
}

func (im pinsImage) revert(*Undo) {
	if p := im.pins; p.n == im.n {
		if p.chunks = withCapacity(p.chunks, im.chunks); p.n > 0 {
			p.chunks[0] = withCapacity(p.chunks[0], im.first)
		}
	}
}

// saveStore precedes the replacement of a database's store by next, which is empty.
func (u *Undo) saveStore(db *DB, next *store) {
	old := db.store
	held := int(unsafe.Sizeof(*old) + 2*unsafe.Sizeof(*old.arena))
	if _, temporary := u.flushed[old]; temporary {
		held += int(db.MemoryUsed())
	}
	if u.flushed == nil {
		u.flushed = map[*store]*store{}
	}
	u.flushed[next] = old
	u.add(func() {
		db.store = old
		next.dropArenas()
	}, held)
}

// saveKept precedes the move of a box out of a flushed store, whose tables and pins still have it.
func (u *Undo) saveKept(old *store, b *box) {
	pin, wasLoose := b.pin, b.state&loose
	u.add(func() {
		b.moveTo(&old.account)
		b.pin, b.state = pin, b.state|wasLoose
	}, 0)
}
