package keyspace

import (
	"runtime"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// class is what the shard's ownership means for the keys of a slot. Each class is left out of more
// than the one before.
type class uint8

const (
	active class = iota
	frozen       // not expired and not evicted
	hidden       // not counted or listed either
	classes
)

// exemptSlots are the slots that are not active. nil: there are none.
type exemptSlots struct {
	frozen, hidden slot.Set
	kept           slot.Set // those of the hidden ones that a flush leaves
}

func (e *exemptSlots) class(hashSlot int) class {
	switch {
	case e == nil:
		return active
	case e.hidden.Has(hashSlot):
		return hidden
	case e.frozen.Has(hashSlot):
		return frozen
	}
	return active
}

// runs divides a range where the class changes.
func (e *exemptSlots) runs(r slot.Range) (runs []slot.Range) {
	for i := r.First; e != nil && i < r.Last; i++ {
		if e.class(i) != e.class(i+1) {
			runs, r.First = append(runs, slot.Range{First: r.First, Last: i}), i+1
		}
	}
	return append(runs, r)
}

// setExempt replaces the frozen and hidden slots.
func (ks *Keyspace) setExempt(next *exemptSlots) {
	if next != nil && *next == (exemptSlots{}) {
		next = nil
	}
	if next == ks.exempt || next != nil && ks.exempt != nil && *ks.exempt == *next {
		return
	}
	ks.exempt = next
	for _, db := range ks.dbs {
		if db.slots != nil {
			db.slots.reclassify(next)
			db.unpark()
		}
	}
}

// Exempt reports whether a key's slot is frozen or hidden. Such a key must not be expired or evicted.
func (ks *Keyspace) Exempt(key []byte) bool {
	return ks.exempt != nil && ks.exempt.class(slot.Of(key)) != active
}

// Hidden reports whether a key's slot is hidden.
func (ks *Keyspace) Hidden(key []byte) bool {
	return ks.exempt != nil && ks.exempt.hidden.Has(slot.Of(key))
}

// divideBySlot gives tables by slot to a Keyspace that was made without Config.Slots.
func (ks *Keyspace) divideBySlot() {
	if ks.bySlot {
		return
	}
	if u := ks.recording; u != nil && len(u.order) > 0 {
		ks.cannotUndo()
	}
	defer ks.pauseUndo()()
	ks.bySlot = true
	for _, db := range ks.dbs {
		db.voidChecksums(errDivided)
		keys, expires := db.keys, db.expires
		db.bySlot, db.keys, db.expires, db.expireCursor = true, table{}, table{}, 0
		db.bounds = expiryBounds{}
		db.Expect(keys.count, expires.count)
		keys.eachTouched(0, keys.n, func(h *header) {
			hash := db.hash(h.keyBytes())
			db.slots.enter(hash, h)
			db.slots.own(hash, h)
			db.slots.grown(hash, nil)
		})
		db.Fit()
		keys.drop()
		expires.drop()
	}
}

// own adds a record to the usage of its slot, which follows the size of a box from then on.
func (st *slotTables) own(hash uint64, h *header) {
	st.use(slotOf(hash), 1, h.weight())
	if h.boxed() {
		h.box().hashSlot = uint16(slotOf(hash)) + 1
	}
}

// disown is the opposite.
func (st *slotTables) disown(hash uint64, h *header) {
	st.use(slotOf(hash), -1, -h.weight())
	if h.boxed() {
		h.box().hashSlot = 0
	}
}

// keep takes the keys that a flush must leave from the store that it has replaced.
func (db *DB) keep(old *store) {
	u := db.undo()
	defer db.ks.pauseUndo()() // a rollback drops the new store
	for _, p := range old.slots.parts {
		if p.class != hidden || db.ks.exempt.kept.Empty() {
			continue
		}
		p.tables[allKeys].each(func(h *header) bool {
			hash := db.hash(h.keyBytes())
			if !db.ks.exempt.kept.Has(slotOf(hash)) {
				return true
			}
			if !h.boxed() { // it is in the old arena
				h = copyInline(db.arena, h.slice(0, h.inlineLen()))
			} else if u != nil {
				u.saveKept(old, h.box())
			}
			db.insertKey(hash, h)
			db.admit(hash, h)
			return true
		})
	}
}

// The functions below see hidden keys. In a Keyspace without Config.Slots, the first call takes time in
// proportion to all keys.

// SlotLen is the number of keys in a hash slot, expired ones included.
func (db *DB) SlotLen(hashSlot int) int {
	if db.ks.divideBySlot(); db.slots == nil {
		return 0
	}
	keys, _ := db.slots.used(hashSlot)
	return keys
}

// SlotMemory is a hash slot's part of MemoryUsed, in all databases: its keys and values, and their share of the tables.
func (ks *Keyspace) SlotMemory(hashSlot int) (bytes int64) {
	ks.divideBySlot()
	for _, db := range ks.dbs {
		if db.slots == nil {
			continue
		}
		if keys, records := db.slots.used(hashSlot); keys > 0 {
			p := db.slots.partOf(hashSlot)
			bytes += records + (p.bytes[allKeys]+p.bytes[expiringKeys])*int64(keys)/int64(p.counts[allKeys])
		}
	}
	return bytes
}

// ScanSlot is Scan of the keys in a hash slot. Its cursors are not those of Scan.
func (db *DB) ScanSlot(hashSlot int, cursor uint64, count int, fn func(key []byte, ref Ref)) (next uint64) {
	if db.SlotLen(hashSlot) == 0 {
		return 0
	}
	only := slot.Range{First: hashSlot, Last: hashSlot}
	next, _ = db.slots.partOf(hashSlot).scan(allKeys, only, cursor, max(count, 1), func(h *header) { fn(h.keyBytes(), Ref{h: h}) })
	runtime.KeepAlive(db)
	return next
}

// ScanSlots is Scan of the keys in a range of hash slots. A cursor is valid for any range that has its first
// unfinished slot (SplitSlotCursor). Small slots share a table, which this reads once, whereas ScanSlot reads it
// for each of them.
func (db *DB) ScanSlots(slots slot.Range, cursor uint64, count int, fn func(key []byte, ref Ref)) (next uint64) {
	if db.ks.divideBySlot(); db.slots == nil {
		return 0
	}
	next = db.slots.scan(hidden, allKeys, slots, cursor, count, func(h *header) { fn(h.keyBytes(), Ref{h: h}) })
	runtime.KeepAlive(db)
	return next
}

// DeleteFromSlot deletes up to most keys of a hash slot and returns their number, which is less than
// most only if no key is left. Which keys it deletes differs from one process to another.
func (db *DB) DeleteFromSlot(hashSlot, most int) (deleted int) {
	var found []*header
	for most = min(most, db.SlotLen(hashSlot)); deleted < most; found = found[:0] {
		next := db.ScanSlot(hashSlot, db.slots.deleteCursor, min(most-deleted, partMost), func(_ []byte, ref Ref) { found = append(found, ref.h) })
		if len(found) > most-deleted {
			found = found[:most-deleted] // the rest is met in the next round
		}
		db.slots.deleteCursor = next
		for _, h := range found {
			db.Delete(h.keyBytes())
		}
		deleted += len(found)
	}
	return deleted
}

// Stored is a database with its hidden keys, as a snapshot has it.
type Stored struct{ db *DB }

// Stored returns the view of the database that includes hidden keys.
func (db *DB) Stored() Stored { return Stored{db} }

// Index is DB.Index.
func (s Stored) Index() int { return s.db.id }

// Len is DB.Len with hidden keys.
func (s Stored) Len() int { return s.db.size(hidden, allKeys) }

// Expires is DB.Expires with hidden keys.
func (s Stored) Expires() int { return s.db.size(hidden, expiringKeys) }

// ExpiringHashes is DB.ExpiringHashes with hidden keys.
func (s Stored) ExpiringHashes() int { return s.db.size(hidden, expiringHashes) }

// Each is DB.Each with hidden keys.
func (s Stored) Each(fn func(key []byte, ref Ref) bool) {
	s.db.each(hidden, func(h *header) bool { return fn(h.keyBytes(), Ref{h: h}) })
	runtime.KeepAlive(s.db)
}
