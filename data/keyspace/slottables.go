package keyspace

import (
	"unsafe"

	"github.com/redoubtdb/redoubt/internal/mem/arena"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// This file has the tables of a database by hash slot. See "Hash slots" in the package comment.

// slotShift is where a key's hash carries its hash slot: below the tag, above the number of any bucket.
const slotShift = 43

// slottedHash is hash with the key's hash slot in it.
func (s *HashSeed) slottedHash(key []byte) uint64 {
	return s.hash(key)&^((slot.Count-1)<<slotShift) | uint64(slot.Of(key))<<slotShift
}

func slotOf(hash uint64) int { return int(hash>>slotShift) & (slot.Count - 1) }

// kind is what is counted. The first two also name the tables of a part.
type kind uint8

const (
	allKeys        kind = iota
	expiringKeys        // keys with an expiry
	expiringHashes      // hashes in which a field has an expiry
	kinds
)

// tally counts keys by the class of their slots.
type tally [classes][kinds]int

// upTo is the count of a kind in all classes up to most.
func (t *tally) upTo(most class, k kind) (n int) {
	for c := range most + 1 {
		n += t[c][k]
	}
	return n
}

// part has the keys of a range of slots, which all have the same class.
type part struct {
	tables [expiringKeys + 1]table
	slot.Range
	id     int // its place in slotTables.parts
	class  class
	counts [kinds]int
	bytes  [expiringKeys + 1]int64 // the size of each table, as it is accounted
	bounds expiryBounds            // of its expiring keys
}

func (p *part) shared() bool { return p.First < p.Last }

const (
	partGroup = 128 // parts that have a tally in common
	usagePage = 256 // slots whose usage is allocated at a time
	// countBits is where the bytes begin in a slot's usage. Its number of keys is added below them.
	// That may carry over only for a slot with a part of its own, which knows the number.
	countBits = 16
)

// slotTables divides all slots into parts.
type slotTables struct {
	index  [slot.Count]uint16 // the part of each slot
	parts  []*part            // in no order
	store  *store
	chains *arena.Arena
	seed   *HashSeed
	total  tally
	groups []tally // of partGroup parts each, to find the part of the nth key
	bounds minTree // the earliest expiry bound of each active part, by id
	usage  [slot.Count / usagePage]*[usagePage]int64
	bytes  [expiringKeys + 1]int64 // of all tables, and with the keys all that finds them
	// deleteCursor is where DeleteFromSlot continues, so that it does not visit emptied buckets again.
	deleteCursor uint64
}

var (
	slotTablesSize = int64(tracedAllocSize(int(unsafe.Sizeof(slotTables{}))))
	// partSize includes the part's share of the lists of parts and groups.
	partSize = int64(allocSize(int(unsafe.Sizeof(part{})))) + 16
)

func (st *slotTables) partOf(hashSlot int) *part { return st.parts[st.index[hashSlot]] }

// after returns the part that follows p, nil after the last one.
func (st *slotTables) after(p *part) *part {
	if p.Last == slot.Count-1 {
		return nil
	}
	return st.partOf(p.Last + 1)
}

// count adds to a count of a part.
func (st *slotTables) count(p *part, k kind, n int) {
	p.counts[k] += n
	st.total[p.class][k] += n
	st.groups[p.id/partGroup][p.class][k] += n
}

// settle accounts for the present size of a table.
func (st *slotTables) settle(p *part, k kind) {
	size := p.tables[k].memory()
	st.bytes[k] += size - p.bytes[k]
	p.bytes[k] = size
}

// insert adds a record to one of the tables of its part.
func (st *slotTables) insert(k kind, hash uint64, h *header) {
	p := st.partOf(slotOf(hash))
	t := &p.tables[k]
	buckets, overflows := t.n, t.overflows
	t.insert(st.seed, hash, h)
	st.count(p, k, 1)
	if t.n != buckets || t.overflows != overflows {
		st.settle(p, k)
	}
}

// remove is the opposite.
func (st *slotTables) remove(k kind, hash uint64, h *header) {
	p := st.partOf(slotOf(hash))
	t := &p.tables[k]
	buckets, overflows := t.n, t.overflows
	t.remove(hash, h)
	st.count(p, k, -1)
	if t.n != buckets || t.overflows != overflows {
		st.settle(p, k)
	}
}

// use adds to the number of keys of a slot, and to the bytes of their records.
func (st *slotTables) use(hashSlot, keys int, bytes int64) {
	page := &st.usage[hashSlot/usagePage]
	if *page == nil {
		*page = new([usagePage]int64)
		st.bytes[allKeys] += int64(unsafe.Sizeof(**page))
	}
	(*page)[hashSlot%usagePage] += bytes<<countBits + int64(keys)
}

// used returns what use has added up.
func (st *slotTables) used(hashSlot int) (keys int, bytes int64) {
	page := st.usage[hashSlot/usagePage]
	if page == nil {
		return 0, 0
	}
	word := page[hashSlot%usagePage]
	keys = int(word & (1<<countBits - 1))
	if p := st.partOf(hashSlot); !p.shared() {
		keys = p.counts[allKeys]
	}
	return keys, (word - int64(keys)) >> countBits
}

// The methods of a store below choose between its two tables and those by slot.

// hash is the hash of a key, as the store's tables take it.
func (s *store) hash(key []byte) uint64 {
	if s.bySlot {
		return s.cfg.HashSeed.slottedHash(key)
	}
	return s.hashOf(key)
}

// keysOf is the table in which a key is if it exists.
func (s *store) keysOf(hash uint64) *table {
	if st := s.slots; st != nil {
		return &st.parts[st.index[hash>>slotShift%slot.Count]].tables[allKeys]
	}
	return &s.keys
}

// expiresOf is keysOf of a key with an expiry.
func (s *store) expiresOf(hash uint64) *table {
	if s.slots != nil {
		return &s.slots.partOf(slotOf(hash)).tables[expiringKeys]
	}
	return &s.expires
}

func (db *DB) insertKey(hash uint64, h *header) {
	if db.bySlot {
		db.slotTables().insert(allKeys, hash, h)
	} else {
		db.keys.insert(db.cfg.HashSeed, hash, h)
	}
}

func (s *store) insertExpiring(hash uint64, h *header) {
	if s.bySlot {
		s.slots.insert(expiringKeys, hash, h)
	} else {
		s.expires.insert(s.cfg.HashSeed, hash, h)
	}
}

func (s *store) removeExpiring(hash uint64, h *header) {
	if s.bySlot {
		s.slots.remove(expiringKeys, hash, h)
	} else {
		s.expires.remove(hash, h)
	}
}

// plain is the table of a kind in a store without tables by slot.
func (s *store) plain(k kind) *table {
	if k == allKeys {
		return &s.keys
	}
	return &s.expires
}

// size is the count of a kind in all classes up to most.
func (s *store) size(most class, k kind) int {
	switch {
	case s.slots != nil:
		return s.slots.total.upTo(most, k)
	case k == expiringHashes:
		return s.hashes.n
	}
	return s.plain(k).count
}
