package keyspace

import "github.com/redoubtdb/redoubt/internal/mem/heapmove"

// HeapUsed is the part of MemoryUsed that is on Go's heap.
func (ks *Keyspace) HeapUsed() int64 { return ks.MemoryUsed() - ks.ArenaStats().Allocated }

// DefragmentHeap does one step of a pass over the values on Go's heap, and reports whether the pass has more. The
// caller may hold no Ref, iterator or Object, unless Keyspace.Defragmented replaces it. While the undo log is open or
// a pass over all keys has paused, it does nothing and ran is false.
func (ks *Keyspace) DefragmentHeap(m *heapmove.Mover, work int) (ran, more bool) {
	if !ks.movable() {
		return false, true
	}
	ks.Reclaim()
	return true, m.Step(work, func(m *heapmove.Mover) {
		m.Each(len(ks.dbs), func(i int) {
			db := ks.dbs[i]
			m.Each(db.pins.n, func(pin int) { db.defragment(m, *db.pins.at(pin)) })
		})
	})
}

// defragment visits a key. It leaves out a value that a Checksum is reading, because the reader points into it.
func (db *DB) defragment(m *heapmove.Mover, b *box) {
	if b.flags&flagReading != 0 {
		return
	}
	if b.typ == TypeString {
		db.replaceBox(b, b.bigString().defragment(m))
		return
	}
	o := b.object()
	if o.defragment(m); m.Skipping() {
		return
	}
	b.key = heapmove.String(m, b.key)
	moved := b
	// Without inline collections, callers may keep an Object. So do running searches, which set BeforeChange.
	if db.inlines() && db.ks.BeforeChange == nil {
		moved = db.replaceBox(b, moveBox(m, o))
	}
	if db.ks.Defragmented != nil {
		db.ks.Defragmented(m, db.id, moved.key, o, moved.object())
	}
}

// moveBox returns the box of o, or that of a shallow copy.
func moveBox(m *heapmove.Mover, o Object) *box {
	switch o := o.(type) {
	case *Hash:
		return &heapmove.Struct(m, o).box
	case *Set:
		return &heapmove.Struct(m, o).box
	case *ZSet:
		return &heapmove.Struct(m, o).box
	case *List:
		return &heapmove.Struct(m, o).box
	case *JSON:
		return &heapmove.Struct(m, o).box
	case *Stream:
		if o.parts > movedStreamMax {
			return &o.box
		}
		return &heapmove.Struct(m, o).box
	}
	panic("keyspace: box of unknown type")
}

// replaceBox makes the store refer to the copy of a box, if it is one, and returns the box that it has then.
func (s *store) replaceBox(old, moved *box) *box {
	if moved == old {
		return old
	}
	hash := s.hash(old.keyBytes())
	if !s.keysOf(hash).repoint(hash, &old.header, &moved.header) {
		return old // its key is damaged, which verification reports
	}
	if old.hasExpire() {
		s.expiresOf(hash).replace(hash, &old.header, &moved.header)
	}
	if h := old.expiringHash(); h != nil {
		s.unschedule(h.times.first, &old.header)
		s.schedule(h.times.first, &moved.header)
	}
	*s.pins.at(int(old.pin)) = moved
	if old.typ == TypeStream {
		moved.object().(*Stream).adoptParts()
	}
	if old.typ != TypeString {
		old.clear() // so that tests fail on a stale reference
	}
	return moved
}
