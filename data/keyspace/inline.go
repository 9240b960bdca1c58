package keyspace

import (
	"encoding/binary"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/internal/mem/arena"
)

// This file converts between small collections and their inline records. See "Inline collections" in the
// package comment.

const (
	// inlineCollectionMax is the most bytes of key and elements in an inline collection. A unit that changes
	// one copies it twice, and beyond this size a box adds little memory.
	inlineCollectionMax = 1024
	// flatHeader is the size of what precedes the elements: type and width in one byte, and a uint16 count.
	flatHeader = 3
	typeBits   = 4
	typeMask   = 1<<typeBits - 1
)

// flat is the whole content of a collection in its compact form.
type flat struct {
	bytes []byte
	n     int32 // elements
	typ   Type
	width uint8 // Set.width, or flagLong of a Hash
}

// flatten returns the content of a box, or false if it is more than one run of bytes.
func (b *box) flatten() (flat, bool) {
	switch o := b.object().(type) {
	case *Hash:
		return flat{o.packed, o.pairs, TypeHash, o.flags & flagLong}, o.fields == nil && o.times == nil
	case *Set:
		return flat{o.packed, int32(o.n), TypeSet, o.width}, o.members == nil
	case *ZSet:
		return flat{o.packed, int32(o.n), TypeZSet, 0}, o.large == nil
	case *List:
		return flat{o.one.b, int32(o.one.n), TypeList, 0}, o.quick == nil && !o.one.plain
	case *JSON:
		packed, ok := o.root.Packed()
		return flat{stringBytes(packed), 0, TypeJSON, 0}, ok
	}
	return flat{}, false
}

// inlinable is flatten, but false also if the content is too large for a record with that key.
func (b *box) inlinable(key []byte) (flat, bool) {
	f, ok := b.flatten()
	return f, ok && f.fits(key)
}

func (f flat) fits(key []byte) bool { return len(key)+len(f.bytes) <= inlineCollectionMax }

// load is the inverse of flatten. The box aliases the bytes, and is not accounted for yet.
func (b *box) load(f flat) {
	switch o := b.object().(type) {
	case *Hash:
		o.packed, o.pairs, o.fields, o.times = f.bytes, f.n, nil, nil
		o.setLong(f.width)
	case *Set:
		o.packed, o.n, o.width, o.members = f.bytes, uint32(f.n), f.width, nil
	case *ZSet:
		o.packed, o.n, o.large = f.bytes, int(f.n), nil
	case *List:
		o.one, o.quick, o.blobs = listNode{b: f.bytes, n: int(f.n)}, nil, int64(allocSize(cap(f.bytes)))
	case *JSON:
		o.root = jsondoc.FromPacked(bytesString(f.bytes))
	}
}

// newBox allocates an object of a type that can be inline, for view or begin.
func newBox(typ Type) (b *box) {
	switch typ {
	case TypeHash:
		b = &new(Hash).box
	case TypeSet:
		b = &new(Set).box
	case TypeZSet:
		b = &new(ZSet).box
	case TypeList:
		b = &new(List).box
	case TypeJSON:
		b = &new(JSON).box
	}
	b.typ = typ
	return b
}

// spareBoxes has a reusable box for each type that can be inline.
type spareBoxes [TypeJSON + 1]*box

func (s *spareBoxes) of(typ Type) *box {
	if s[typ] == nil {
		s[typ] = newBox(typ)
	}
	return s[typ]
}

// reset forgets all about a box but its type and its content.
func (b *box) reset(home *account) {
	*b = box{header: header{flags: flagBoxed}, typ: b.typ, home: home}
}

// clear makes a box that awaits reuse refer to nothing. A change of it panics.
func (b *box) clear() {
	b.state, b.home, b.key = viewing, nil, ""
	b.load(flat{})
}

// begin makes a box an empty collection that grows in room.
func (b *box) begin(home *account, room []byte) {
	b.reset(home)
	b.load(flat{bytes: room, width: uint8(intWidth(0))})
}

// view makes a box read an inline collection of its type in place. Without a home it cannot be changed.
func (b *box) view(home *account, record *header) {
	b.reset(home)
	b.state, b.size = viewing, int64(record.memory())
	b.load(record.flat())
}

// flat is the content of an inline collection.
func (h *header) flat() flat {
	v := h.str()
	return flat{v[flatHeader:], int32(binary.LittleEndian.Uint16(v[1:])), Type(v[0] & typeMask), v[0] >> typeBits}
}

// recordSize is the length of the inline record with that content.
func (f flat) recordSize(key []byte, at int64) int {
	return inlineSize(key, flatHeader+len(f.bytes), at) + usageSize
}

// writeTo makes a record in recordSize bytes that are in an arena, or will be copied there.
func (f flat) writeTo(h *header, key []byte, at int64, usage uint32) {
	h.flags = flagArena | flagUsage | flagCollection
	h.setUsage(usage)
	h.write(0, key, flatHeader+len(f.bytes), at)
	v := h.str()
	v[0] = byte(f.typ) | f.width<<typeBits
	binary.LittleEndian.PutUint16(v[1:], uint16(f.n))
	copy(v[flatHeader:], f.bytes)
}

// inlines reports whether the store makes inline records of small collections.
func (s *store) inlines() bool { return s.cfg.InlineCollections && s.arena != nil }

// loosen marks an object that is about to enter the store, if the next Reclaim should inline it.
func (s *store) loosen(b *box) {
	if b.state &^= loose; s.inlines() {
		if _, ok := b.inlinable(b.keyBytes()); ok {
			b.state |= loose
		}
	}
}

// pinBox keeps a box alive that has entered the store's tables.
func (s *store) pinBox(b *box) {
	if b.state&loose == 0 {
		s.pins.add(b)
		return
	}
	if hs := &s.keyspace().handles; !s.listed {
		s.listed, hs.stores = true, append(hs.stores, s)
	}
	b.pin, s.loose = uint32(len(s.loose)), append(s.loose, b)
}

// unpinBox is the opposite.
func (s *store) unpinBox(b *box) {
	if b.state&loose == 0 {
		s.pins.remove(b)
		return
	}
	n := len(s.loose) - 1
	last := s.loose[n]
	s.loose[b.pin], last.pin = last, b.pin
	s.loose[n], s.loose = nil, s.loose[:n]
}

// fix makes a loose box one that outlives Reclaim.
func (b *box) fix() {
	s := b.store()
	if b.state&loose != 0 && s != nil {
		s.unpinBox(b)
		s.pins.add(b)
	}
	b.state &^= loose
}

// inline replaces a loose box of the store by a record, or fixes it if it is no longer small. spare is nil or
// an unused record in the store's arena. inline reports whether it has taken its memory.
func (s *store) inline(hash uint64, b *box, spare *header) (taken bool) {
	key, at := b.keyBytes(), b.expireAt()
	f, ok := b.inlinable(key)
	if !ok {
		b.fix()
		return false
	}
	record := spare
	if size := f.recordSize(key, at); spare == nil || spare.memory() != arena.Size(size) {
		record = allocRecord(s.arena, size)
	}
	f.writeTo(record, key, at, b.usage())
	bucket, i := s.keysOf(hash).locate(hash, &b.header)
	s.exchange(hash, &bucket.slots[i], record)
	return record == spare
}

// inlineLoose leaves the store without loose boxes.
func (s *store) inlineLoose() {
	for len(s.loose) > 0 && !s.dropped {
		b := s.loose[len(s.loose)-1]
		s.inline(s.hash(b.keyBytes()), b, nil)
	}
	s.loose, s.listed = emptied(s.loose), false
}

// Keep is Object for a caller that holds the value across Reclaim. The Ref must be one of Lookup.
// The value is not stored inline until DB.Release. A rollback reverts Keep like a change of the key.
func (r Ref) Keep() Object {
	o := r.Object()
	if o == nil {
		return nil
	}
	b := o.base()
	if b.open(); b.state&loose != 0 {
		b.setKey(b.keyBytes()) // a copy
		b.leaveWorkspace()
		b.fix()
	}
	return o
}

// Release lets the next Reclaim store a key's value inline again after Ref.Keep. An Object that is still
// held stays readable, but misses the changes after that Reclaim. Release may be called during a scan. It
// does nothing while the undo log is open.
func (db *DB) Release(r Ref) {
	if !r.h.boxed() || r.Type() == TypeString || r.h.flags&flagReading != 0 || db.ks.recording != nil {
		return
	}
	if b := r.h.box(); db.inlines() && b.state&loose == 0 && !db.ks.handles.has(b) {
		db.unpinBox(b)
		db.loosen(b)
		db.pinBox(b)
	}
}
