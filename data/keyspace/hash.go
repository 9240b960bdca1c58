package keyspace

import (
	"slices"
	"unsafe"
)

// Hash is a value of type hash. A small one is packed into one byte slice in
// insertion order (packed.go); beyond the limits of Config it becomes a table of
// one record a field, for good. Its methods judge no expiry of a field: a HashView does.
type Hash struct {
	box
	packed []byte
	fields *fields
	times  *fieldTimes
}

// A hash with long values stays packed within these limits, although its Encoding is hashtable. A table would add
// several hundred bytes and an allocation for each field.
const (
	longPackedFields = 16
	longPackedBytes  = 4096
)

func (h *Hash) long() bool { return h.flags&flagLong != 0 }

// setLong takes flagLong from flags.
func (h *Hash) setLong(flags uint8) { h.flags = h.flags&^flagLong | flags&flagLong }

// fields is the hash-table form.
type fields struct {
	account
	table
}

func newHash(home *account) *Hash {
	h := &Hash{box: box{header: header{flags: flagBoxed}, typ: TypeHash, home: home}}
	h.reckon()
	return h
}

// reckon brings the accounts up to date with the hash's size.
func (h *Hash) reckon() {
	size := int64(allocSize(int(unsafe.Sizeof(*h))) + allocSize(len(h.key)) + allocSize(cap(h.packed)))
	if f := h.fields; f != nil {
		size += int64(allocSize(int(unsafe.Sizeof(*f)))) + f.mem + f.memory()
	}
	if h.times != nil {
		size += h.times.memory()
	}
	h.settle(size)
}

// Len is the number of fields.
func (h *Hash) Len() int {
	if h.fields != nil {
		return h.fields.count
	}
	return int(h.pairs)
}

// Encoding is hashtable, listpack, or listpackex for the latter while a field has an expiry.
func (h *Hash) Encoding() string {
	if h.fields != nil || h.long() {
		return "hashtable"
	}
	if h.times != nil {
		return "listpackex"
	}
	return "listpack"
}

// Get returns the value of field.
func (h *Hash) Get(field []byte) ([]byte, bool) {
	if h.fields == nil {
		e, ok := packedFind(h.packed, field)
		if !ok {
			return nil, false
		}
		return h.packed[e.value:e.end:e.end], true
	}
	slot := h.fields.find(h.fields.hashOf(field), field)
	if slot == nil {
		return nil, false
	}
	return (*slot).str(), true
}

// Exists reports whether the hash has field.
func (h *Hash) Exists(field []byte) bool {
	_, ok := h.Get(field)
	return ok
}

// Set gives field a value, without an expiry, and reports whether the field is new.
func (h *Hash) Set(field, value []byte) (added bool) { return h.SetWithExpiry(field, value, NoExpire) }

// SetWithExpiry is Set and SetExpire in one.
func (h *Hash) SetWithExpiry(field, value []byte, atMs int64) (added bool) {
	if atMs == NoExpire && h.patchable() && h.patch(field, value) {
		return false
	}
	h.memberWillChange(field)
	u := h.willChange()
	cfg, at := h.home.cfg, fieldExpiry(atMs)
	timed := at != NoExpire || h.times != nil
	if h.fields == nil && h.longWith(field, value) {
		if h.setLong(flagLong); !h.staysPacked(field, value) {
			h.convert()
		}
	}
	if h.fields == nil {
		e, found := packedFind(h.packed, field)
		switch {
		case found:
			h.packed = packedReplace(h.packed, e, field, value)
			if timed {
				h.timePacked(packedIndex(h.packed, e), at)
			}
			h.reckon()
			return false
		case int(h.pairs) < cfg.HashMaxListpackEntries && len(h.packed) < packedMax:
			room := cap(h.packed)
			h.packed = packedAppend(h.packed, field, value)
			h.pairs++
			if timed {
				h.timePacked(h.Len()-1, at)
			} else if cap(h.packed) != room {
				h.reckon()
			}
			return true
		}
		h.convert()
	}
	hash := h.fields.hashOf(field)
	slot := h.fields.find(hash, field)
	if slot == nil {
		h.schedule(h.fields.add(u, hash, field, value, at))
	} else {
		h.unschedule(*slot)
		*slot = h.fields.rewrite(u, *slot, field, value, at)
		h.schedule(*slot)
	}
	h.retime()
	return slot == nil
}

// longWith reports whether the hash has flagLong once a field is set.
func (h *Hash) longWith(field, value []byte) bool {
	return h.long() || !packs(max(len(field), len(value)), h.home.cfg.HashMaxListpackValue)
}

// staysPacked reports whether a packed hash is within the limits for long values once a field is set.
func (h *Hash) staysPacked(field, value []byte) bool {
	size := len(h.packed) + packedSize(field, value)
	if h.pairs < longPackedFields && size <= longPackedBytes {
		return true
	}
	old, found := packedFind(h.packed, field)
	return found && h.pairs <= longPackedFields && size-(old.end-old.start) <= longPackedBytes
}

// patch overwrites a value of the same length in the packed form, and reports whether it could.
func (h *Hash) patch(field, value []byte) bool {
	e, found := packedFind(h.packed, field)
	if !found || e.end-e.value != len(value) || h.longWith(field, value) != h.long() {
		return false
	}
	copy(h.packed[e.value:], value)
	return true
}

// Del removes field and reports whether it was there.
func (h *Hash) Del(field []byte) bool {
	h.memberWillChange(field)
	u := h.willChange()
	if h.fields != nil {
		r := h.fields.take(u, field)
		if r != nil {
			h.unschedule(r)
			h.retime()
		}
		return r != nil
	}
	e, found := packedFind(h.packed, field)
	if found {
		if t := h.times; t != nil {
			i := packedIndex(h.packed, e)
			if t.packed = slices.Delete(t.packed, i, i+1); 4*len(t.packed) <= cap(t.packed) {
				t.packed = slices.Clone(t.packed)
			}
		}
		h.packed = packedDelete(h.packed, e)
		h.pairs--
		h.retime()
	}
	return found
}

// Each calls fn with every field until it returns false: in insertion order in
// listpack form, else in no order.
func (h *Hash) Each(fn func(field, value []byte) bool) {
	if h.fields != nil {
		h.fields.each(func(r *header) bool { return fn(r.keyBytes(), r.str()) })
		return
	}
	packedEach(h.packed, fn)
}

// Scan is DB.Scan over fields. In listpack form one step returns them all, as in
// Redis.
func (h *Hash) Scan(cursor uint64, count int, fn func(field, value []byte)) (next uint64) {
	if h.fields != nil {
		return h.fields.scan(cursor, count, func(r *header) { fn(r.keyBytes(), r.str()) })
	}
	packedEach(h.packed, func(field, value []byte) bool {
		fn(field, value)
		return true
	})
	return 0
}

// convert changes the form from listpack to hash table.
func (h *Hash) convert() {
	f := &fields{account: account{cfg: h.home.cfg}}
	h.EachWithExpiry(func(field, value []byte, at int64) bool {
		h.schedule(f.add(nil, f.hashOf(field), field, value, at))
		return true
	})
	h.fields, h.packed, h.pairs = f, nil, 0
	if h.times != nil {
		h.times.packed = nil
	}
	h.reckon()
}

func (h *Hash) clone(home *account) Object {
	c := newHash(home)
	if h.fields == nil {
		c.packed = append(make([]byte, 0, allocSize(len(h.packed))), h.packed...)
		c.pairs = h.pairs
		c.setLong(h.flags)
		if h.times != nil {
			c.times = &fieldTimes{packed: slices.Clone(h.times.packed)}
		}
	} else {
		c.fields = h.fields.clone(home.cfg)
		if h.times != nil {
			c.fields.each(func(r *header) bool {
				c.schedule(r)
				return true
			})
		}
	}
	c.retime()
	return c
}

// clone copies the fields in the order of their buckets into a table that is as large as it will be, so
// that memory is gone through from its beginning to its end.
func (f *fields) clone(cfg *Config) *fields {
	c := &fields{account: account{cfg: cfg}}
	c.expect(f.count)
	f.each(func(r *header) bool {
		field := copyField(&c.account, r)
		c.mem += inlineWeight(field)
		c.insert(cfg.HashSeed, c.hashOf(r.keyBytes()), field)
		return true
	})
	return c
}

// The methods below record their steps in u, which may be nil.

// addMember adds a member of a set unless it is there.
func (f *fields) addMember(u *Undo, member []byte) (added bool) {
	hash := f.hashOf(member)
	if added = f.find(hash, member) == nil; added {
		f.add(u, hash, member, nil, NoExpire)
	}
	return added
}

// add makes the record of a field that is not there.
func (f *fields) add(u *Undo, hash uint64, field, value []byte, at int64) *header {
	r := newExpiringField(&f.account, field, value, at)
	f.mem += inlineWeight(r)
	f.insert(f.cfg.HashSeed, hash, r)
	u.saveMember(f, nil, r)
	return r
}

// rewrite changes the record of a field, and returns it or the one that is to take its place.
func (f *fields) rewrite(u *Undo, old *header, field, value []byte, at int64) *header {
	if !old.boxed() && len(value) <= inlineMax && old.fitsInPlace(len(value), at) {
		if u != nil && u.needsCopy(old) {
			b := old.slice(0, old.inlineLen())
			pushStep(u, &u.patches, patchStep{b, u.copyOf(b)})
		}
		copy(old.setTail(0, old.keyEnd(), len(value), at), value)
		return old
	}
	r := newExpiringField(&f.account, field, value, at)
	f.mem += inlineWeight(r)
	f.drop(old)
	if u != nil {
		u.saveMember(f, old, r)
		u.bytes += inlineWeight(old)
	}
	return r
}

func (f *fields) del(u *Undo, field []byte) bool { return f.take(u, field) != nil }

// take removes a field and returns its record, nil when there is none.
func (f *fields) take(u *Undo, field []byte) *header {
	hash := f.hashOf(field)
	slot := f.find(hash, field)
	if slot == nil {
		return nil
	}
	r := *slot
	f.remove(hash, r)
	u.saveMember(f, r, nil)
	f.drop(r)
	return r
}

// drop takes a record that left the table off the account.
func (f *fields) drop(r *header) { f.mem -= r.weight() }

// inlineWeight is what an inline record adds to its owner's account; a box does
// that by itself.
func inlineWeight(r *header) int64 {
	if r.boxed() {
		return 0
	}
	return r.weight()
}
