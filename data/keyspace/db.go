package keyspace

import (
	"bytes"
	"math/rand/v2"
	"runtime"

	"github.com/redoubtdb/redoubt/internal/mem/arena"
)

// store is the content of a database, apart from its number so that SWAPDB and
// FLUSHDB are an exchange of pointers.
type store struct {
	account // first, see box.store
	// arena holds the inline records; nil: they are in Go's heap.
	arena *arena.Arena
	// chains holds the overflow buckets of the tables, apart so that few of them do not
	// keep the regions of many records that are gone.
	chains *arena.Arena
	// bySlot says that keys and expires stay empty, and slots has the tables, from the first key on.
	bySlot bool
	slots  *slotTables
	// readers are those of the running checksums. Every change of a key begins with find, which tells them.
	readers []*keyReader
	keys    table
	// pins keep all other records alive if there is an arena.
	pins pins
	// loose has the boxes that await the next Reclaim, instead of pins. listed says that handles.stores has the store.
	loose   []*box
	listed  bool
	dropped bool // its arenas are
	// expires holds the very records of keys that have an expiry.
	expires      table
	bounds       expiryBounds // of expires
	expireCursor uint64
	avgTTL       int64
	// hashes are those with fields that expire, by the earliest. Frozen and hidden ones move to
	// parked when they are due, to make way for the others.
	hashes, parked schedule
}

// newStore makes an empty store whose records and tables are nothing to the garbage
// collector.
func (ks *Keyspace) newStore() *store {
	s := &store{account: account{cfg: &ks.cfg}, arena: ks.pool.NewArena(), chains: ks.pool.NewArena(), bySlot: ks.bySlot}
	s.keys.arena, s.expires.arena = s.chains, s.chains
	return s
}

// newHeapStore makes an empty store in Go's heap.
func (ks *Keyspace) newHeapStore() *store { return &store{account: account{cfg: &ks.cfg}} }

// own makes the store the owner of a record that has just come into its tables.
func (s *store) own(hash uint64, h *header) {
	if s.bySlot {
		s.slots.own(hash, h)
	}
	if !h.boxed() {
		s.mem += int64(h.memory())
		return
	}
	h.box().moveTo(&s.account)
	h.box().state |= stored
	if u := s.undo(); u != nil {
		u.entered(h.box())
	}
	if x := h.expiringHash(); x != nil {
		s.schedule(x.times.first, h)
	}
	if s.arena != nil {
		s.pinBox(h.box())
	}
}

// disown is the opposite, of a record that the table of keys does not hold any more.
func (s *store) disown(hash uint64, h *header) {
	if x := h.expiringHash(); x != nil {
		s.unschedule(x.times.first, h)
	}
	if s.bySlot {
		s.slots.disown(hash, h)
	}
	if !h.boxed() {
		s.mem -= int64(h.memory())
		return
	}
	if r := h.box().reader(); r != nil {
		r.checksum().retained += h.box().size
	}
	h.box().moveTo(&s.keyspace().detached)
	if h.box().state &^= stored; h.box().state&created != 0 {
		s.keyspace().undo.garbage += h.box().size
	}
	if s.arena != nil {
		s.unpinBox(h.box())
	}
}

// DB is one numbered database.
type DB struct {
	id int
	ks *Keyspace
	*store
}

// Index is the database's number.
func (db *DB) Index() int { return db.id }

// Len is the number of keys, expired ones included. Like all that counts, lists or draws keys, it leaves
// out hidden ones; see Stored.
func (db *DB) Len() int { return db.size(frozen, allKeys) }

// Expires is the number of keys that have an expiry.
func (db *DB) Expires() int { return db.size(frozen, expiringKeys) }

// MemoryUsed is the database's part of Keyspace.MemoryUsed.
func (db *DB) MemoryUsed() int64 {
	keys, expires := db.Overhead()
	return db.mem + keys + expires
}

// Overhead is the part of MemoryUsed that finds keys and those of them that expire,
// rather than holding anything.
func (db *DB) Overhead() (keys, expires int64) {
	if st := db.slots; st != nil {
		return st.bytes[allKeys] + db.pins.memory(), st.bytes[expiringKeys] + db.hashes.bytes + db.parked.bytes
	}
	return db.keys.memory() + db.pins.memory(), db.expires.memory() + db.hashes.bytes
}

// find returns the hash of key, and the place of its record or nil.
func (s *store) find(key []byte) (hash uint64, slot **header) {
	if s.bySlot {
		hash = s.cfg.HashSeed.slottedHash(key)
		if len(s.readers) > 0 {
			s.readEarly(hash)
		}
		return hash, s.keysOf(hash).find(hash, key)
	}
	hash = s.hashOf(key)
	if len(s.readers) > 0 {
		s.readEarly(hash)
	}
	return hash, s.keys.find(hash, key)
}

// Lookup finds key, without judging its expiry.
func (db *DB) Lookup(key []byte) (Ref, bool) {
	_, slot := db.find(key)
	if slot == nil {
		return Ref{}, false
	}
	return Ref{*slot, db}, true
}

// Delete removes key in constant time whatever its value, and reports whether it
// was there.
func (db *DB) Delete(key []byte) bool {
	hash, slot := db.find(key)
	if slot == nil {
		return false
	}
	db.take(hash, *slot)
	return true
}

// DeleteIfEmpty removes key if it holds an aggregate without elements, as a
// command must that removed elements or made the key for nothing.
func (db *DB) DeleteIfEmpty(key []byte) bool {
	ref, ok := db.Lookup(key)
	if o := ref.Object(); !ok || o == nil || o.Len() > 0 {
		return false
	}
	return db.Delete(key)
}

// Flush empties the database in constant time. It leaves the hidden keys that a move of slots still
// needs (migration.State.Kept), which takes time in proportion to the hidden keys.
func (db *DB) Flush() {
	if db.arena == nil {
		db.store = db.ks.newHeapStore()
		return
	}
	u, old, next := db.undo(), db.store, db.ks.newStore()
	if u != nil {
		u.saveStore(db, next)
	}
	db.store = next
	if old.slots != nil {
		db.keep(old)
	}
	if u == nil {
		old.dropArenas()
	}
}

func (s *store) dropArenas() {
	s.voidChecksums(errFlushed) // only now, because a flush may be rolled back
	s.dropped = true
	s.arena.Drop()
	s.chains.Drop()
}

// SetObject stores obj under key in the place of any value and removes the
// expiry. The database owns obj from now on; obj must not be in a database.
func (db *DB) SetObject(key []byte, obj Object) {
	b := obj.base()
	if b.open(); b.home != &db.ks.detached {
		panic("keyspace: SetObject of an object that is in a database")
	}
	b.setKey(key)
	b.setExpire(NoExpire)
	b.setUsage(db.ks.fresh())
	db.loosen(b)
	db.put(&b.header)
}

// HashForWrite returns the hash at key, which it makes when key is absent. The caller
// sees to it that no empty hash stays behind (DeleteIfEmpty). ErrWrongType when
// key holds another type.
func (db *DB) HashForWrite(key []byte) (*Hash, error) { return forWrite(db, key, TypeHash, newHash) }

// SetForWrite is HashForWrite of a set.
func (db *DB) SetForWrite(key []byte) (*Set, error) { return forWrite(db, key, TypeSet, newSet) }

// ListForWrite is HashForWrite of a list.
func (db *DB) ListForWrite(key []byte) (*List, error) { return forWrite(db, key, TypeList, newList) }

// ZSetForWrite is HashForWrite of a sorted set.
func (db *DB) ZSetForWrite(key []byte) (*ZSet, error) { return forWrite(db, key, TypeZSet, newZSet) }

// StreamForWrite is HashForWrite for streams, which may stay behind empty.
func (db *DB) StreamForWrite(key []byte) (*Stream, error) {
	return forWrite(db, key, TypeStream, newStream)
}

// forWrite is HashForWrite for any type.
func forWrite[T Object](db *DB, key []byte, typ Type, empty func(home *account) T) (T, error) {
	hash, slot := db.find(key)
	if slot != nil {
		obj, ok := Ref{*slot, db}.Object().(T)
		if !ok {
			return obj, ErrWrongType
		}
		return obj, nil
	}
	if db.inlines() && typ != TypeStream {
		if b := db.ks.handles.create(db, typ, key); b != nil {
			db.putAt(hash, nil, &b.header)
			return b.object().(T), nil
		}
	}
	obj := empty(&db.ks.detached)
	db.SetObject(key, obj)
	return obj, nil
}

// Rename moves the value and expiry of src to dst, replacing what dst held. It
// reports whether src was there.
func (db *DB) Rename(src, dst []byte) bool {
	hash, slot := db.find(src)
	if slot == nil {
		return false
	}
	if bytes.Equal(src, dst) {
		return true
	}
	h := db.boxed(*slot)
	usage := h.usage()
	db.take(hash, h)
	if h.boxed() {
		h.box().setKey(dst)
	} else {
		h = db.newString(h.flags, dst, h.str(), h.expireAt())
		h.setUsage(usage)
	}
	db.Delete(dst) // so that what is there now counts as added
	db.put(h)
	return true
}

// CopyTo copies the value and expiry of src to dst in database to, replacing what
// dst held there. It reports whether src was there.
func (db *DB) CopyTo(to *DB, src, dst []byte) bool {
	_, slot := db.find(src)
	if slot == nil {
		return false
	}
	h := *slot
	to.Delete(dst)
	if h.typ() == TypeString {
		to.put(to.copyString(dst, h))
		return true
	}
	to.put(to.copyObject(dst, h, to.ks.fresh()))
	return true
}

// copyObject makes a record for the database with the value and expiry of h, which is no string.
func (db *DB) copyObject(key []byte, h *header, usage uint32) *header {
	if at := h.expireAt(); h.isCollection() && db.inlines() && h.flat().fits(key) {
		record := allocRecord(db.arena, h.flat().recordSize(key, at))
		h.flat().writeTo(record, key, at, usage)
		return record
	}
	c := h.object().clone(&db.ks.detached).base()
	c.setKey(key)
	c.setExpire(h.expireAt())
	c.setUsage(usage)
	db.loosen(c)
	return &c.header
}

// Move takes key from db to database to with its expiry. It changes nothing and
// returns false when db has no such key or the other database has one.
func (db *DB) Move(to *DB, key []byte) bool {
	hash, slot := db.find(key)
	if _, taken := to.find(key); slot == nil || taken != nil {
		return false
	}
	h := db.boxed(*slot)
	usage := h.usage()
	db.take(hash, h)
	switch {
	case !h.boxed(): // it is in the memory of db
		h = to.newString(h.flags, key, h.str(), h.expireAt())
		h.setUsage(usage)
	case h.box().state&loose != 0 && (to.ks != db.ks || to.arena == nil): // it may be a handle
		h = to.copyObject(key, h, usage)
	case h.typ() != TypeString && !db.inlines():
		to.loosen(h.box())
	}
	to.put(h)
	return true
}

// Adopt moves a key that db does not have here from a database of NewDB, which may be of another
// Keyspace. It is as if it had just been made, with an expiry in Unix milliseconds or NoExpire.
func (db *DB) Adopt(from *DB, key []byte, atMs int64) {
	if atMs != NoExpire {
		from.SetExpire(key, atMs)
	}
	if ref, ok := from.Lookup(key); ok {
		ref.h.setUsage(db.ks.fresh())
		from.Move(db, key)
	}
}

// Each calls fn with every key, in no order, until it returns false.
func (db *DB) Each(fn func(key []byte, ref Ref) bool) {
	db.each(frozen, func(h *header) bool { return fn(h.keyBytes(), Ref{h: h}) })
	runtime.KeepAlive(db)
}

// Scan visits about count keys from cursor on and returns the next cursor, zero
// when the round is complete. A round begun with zero visits every key that is
// there from its first to its last call at least once, however the database changes
// between calls. Any cursor is valid.
func (db *DB) Scan(cursor uint64, count int, fn func(key []byte, ref Ref)) (next uint64) {
	next = db.scan(frozen, allKeys, cursor, count, func(h *header) { fn(h.keyBytes(), Ref{h: h}) })
	runtime.KeepAlive(db)
	return next
}

// RandomKey picks a key, each with the same probability; false when there is none.
func (db *DB) RandomKey(rng *rand.Rand) ([]byte, Ref, bool) { return db.random(frozen, allKeys, rng) }

// RandomEvictable is RandomKey without frozen keys.
func (db *DB) RandomEvictable(rng *rand.Rand) ([]byte, Ref, bool) {
	return db.random(active, allKeys, rng)
}

// RandomExpiring is RandomEvictable of those with an expiry.
func (db *DB) RandomExpiring(rng *rand.Rand) ([]byte, Ref, bool) {
	return db.random(active, expiringKeys, rng)
}

// Sample calls fn with about n keys from a random place on, only with those that have an expiry if
// expiring is set, and returns how many it were: none only if there is none. It leaves out frozen keys.
func (db *DB) Sample(rng *rand.Rand, expiring bool, n int, fn func(Ref)) (seen int) {
	k := allKeys
	if expiring {
		k = expiringKeys
	}
	visit := func(h *header) {
		seen++
		fn(Ref{h: h})
	}
	for n = min(n, db.size(active, k)); seen < n; {
		t := db.draw(active, k, rng)
		for next, enough := rng.Uint64(), min(n, seen+t.count); seen < enough; {
			next = t.scan(next, enough-seen, visit)
		}
	}
	return seen
}

// put stores a complete record that is in no table, in the place of any of the same
// key.
func (db *DB) put(h *header) {
	hash, slot := db.find(h.keyBytes())
	db.putAt(hash, slot, h)
}

// putAt is put with the slot of the key at hand, nil when it is absent.
func (db *DB) putAt(hash uint64, slot **header, h *header) {
	if slot == nil {
		if u := db.undo(); u != nil {
			u.saveAbsent(db, hash, h.keyBytes())
		}
		db.insertKey(hash, h)
		if db.ks.Added != nil && db.id >= 0 {
			db.ks.Added(db.id, h.keyBytes())
		}
	} else {
		old := *slot
		db.keyWillChange(hash, old)
		db.ks.replaces(h, old)
		*slot = h
		db.forget(hash, old)
	}
	db.admit(hash, h)
}

// admit does the rest for a record that has come into the table of keys. Places in tables are not valid after it.
func (db *DB) admit(hash uint64, h *header) {
	if h.hasExpire() {
		db.insertExpiring(hash, h)
		db.noteExpiry(hash, h.expireAt())
	}
	db.own(hash, h)
	if db.bySlot {
		db.slots.grown(hash, db.ks.exempt)
	}
}

// take removes a record from the database. An object of it lives on, owned by nobody; an
// inline record can be read until the next Reclaim.
func (db *DB) take(hash uint64, h *header) {
	db.keyWillChange(hash, h)
	if db.bySlot {
		db.slots.remove(allKeys, hash, h)
		db.forget(hash, h)
		db.slots.shrunk(hash, db.ks.exempt)
		return
	}
	db.keys.remove(hash, h)
	db.forget(hash, h)
}

// forget undoes admit. The table of keys must not hold the record
// any more.
func (db *DB) forget(hash uint64, h *header) {
	if h.hasExpire() {
		db.removeExpiring(hash, h)
	}
	db.disown(hash, h)
	h.free(db.arena)
}

// swapRecord puts h in the place of the inline record in slot in the tables, same key,
// same expiry or none of both, and settles the account.
func (db *DB) swapRecord(hash uint64, slot **header, h *header) {
	old := *slot
	db.keyWillChange(hash, old)
	db.exchange(hash, slot, h)
	old.free(db.arena)
}

// exchange is swapRecord for any record. It records no undo step and frees nothing.
func (s *store) exchange(hash uint64, slot **header, h *header) {
	old := *slot
	*slot = h
	if old.hasExpire() {
		s.expiresOf(hash).replace(hash, old, h)
	}
	s.disown(hash, old)
	s.own(hash, h)
}
