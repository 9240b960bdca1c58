package keyspace

import (
	"bytes"
	"slices"
)

// handles lends Objects for inline collections until the next Reclaim, at most one for each record, and
// reuses their memory afterwards. See "Inline collections" in the package comment.
type handles struct {
	lent []handle
	// byRecord has the places in lent from searchedHandles on.
	byRecord map[*header]int
	idle     [TypeJSON + 1][]*box
	// workspaces belong to the first places in lent. Later handles change their values on the heap.
	workspaces [64]*workspace
	stores     []*store // those that may have loose boxes
}

const (
	searchedHandles = 16  // how many handles are found without a map
	idleHandles     = 512 // how many of each type are kept for reuse
)

// handle is a lent box. While that is viewing, its pin is its place in handles.lent.
type handle struct {
	box    *box
	record *header // nil for a new key
	db     *DB     // the one that had store at the time
	store  *store
	hash   uint64 // of the record's key, once it is replaced
	// replaced says that the box has taken the record's place in the tables. The handle owns the record then.
	replaced bool
}

// workspace is where a collection is changed without allocations.
type workspace struct {
	key   [128]byte
	value [workspaceSize]byte
}

// workspaceSize is no allocation class, so a slice of a workspace is recognized by its capacity.
const workspaceSize = inlineCollectionMax - 1

func inWorkspace(p []byte) bool { return cap(p) == workspaceSize }

// workspace returns that of a place in lent, or nil.
func (hs *handles) workspace(i int) *workspace {
	if i >= len(hs.workspaces) {
		return nil
	}
	if hs.workspaces[i] == nil {
		hs.workspaces[i] = new(workspace)
	}
	return hs.workspaces[i]
}

func (hs *handles) lend(db *DB, typ Type, record *header) (b *box) {
	if idle := hs.idle[typ]; len(idle) > 0 {
		last := len(idle) - 1
		b, idle[last], hs.idle[typ] = idle[last], nil, idle[:last]
	} else {
		b = newBox(typ)
	}
	hs.lent = append(hs.lent, handle{box: b, record: record, db: db, store: db.store})
	return b
}

func (hs *handles) has(b *box) bool {
	return slices.ContainsFunc(hs.lent, func(h handle) bool { return h.box == b })
}

// of returns the box for an inline collection of db.
func (hs *handles) of(db *DB, record *header) *box {
	next := len(hs.lent)
	for i := range min(next, searchedHandles) {
		if hs.lent[i].record == record {
			return hs.lent[i].box
		}
	}
	if next >= searchedHandles {
		if i, ok := hs.byRecord[record]; ok {
			return hs.lent[i].box
		}
		if hs.byRecord == nil {
			hs.byRecord = map[*header]int{}
		}
		hs.byRecord[record] = next
	}
	b := hs.lend(db, record.typ(), record)
	b.view(&db.account, record)
	b.pin = uint32(next)
	return b
}

// create returns an empty loose collection for a new key of db, or nil if it has no workspace for it.
func (hs *handles) create(db *DB, typ Type, key []byte) *box {
	w := hs.workspace(len(hs.lent))
	if w == nil || len(key) > len(w.key) {
		return nil
	}
	b := hs.lend(db, typ, nil)
	b.begin(&db.ks.detached, w.value[:0])
	b.state, b.key = loose, bytesString(append(w.key[:0], key...))
	b.setUsage(db.ks.fresh())
	b.object().reckon()
	return b
}

// open precedes every change of a value that may be inline.
func (b *box) open() {
	if b.state&viewing != 0 {
		b.replaceRecord()
	}
}

// patchable reports whether the box is a view whose bytes may be overwritten without open.
func (b *box) patchable() bool {
	return b.state&viewing != 0 && b.home != nil && b.keyspace().recording == nil
}

// replaceRecord turns a view into a loose box with a copy of the content. That takes the record's place, unless
// the key has been deleted or overwritten meanwhile.
func (b *box) replaceRecord() {
	if b.home == nil {
		panic("keyspace: change of an inline collection that did not come from Lookup")
	}
	ks := b.keyspace()
	h := &ks.handles.lent[b.pin]
	f, key := h.record.flat(), h.record.keyBytes()
	if w := ks.handles.workspace(int(b.pin)); w != nil && f.typ != TypeJSON { // parts of a document are immutable
		f.bytes = append(w.value[:0], f.bytes...)
	} else {
		f.bytes = bytes.Clone(f.bytes)
	}
	b.state, b.home, b.size, b.key = loose, &ks.detached, 0, bytesString(key)
	b.setExpire(h.record.expireAt())
	b.setUsage(h.record.usage())
	b.load(f)
	b.object().reckon()

	db := h.database()
	if db == nil {
		return
	}
	if hash, slot := db.find(key); slot != nil && *slot == h.record {
		if u := db.undo(); u != nil {
			u.bytes += int64(len(f.bytes))
		}
		db.keyWillChange(hash, h.record)
		db.exchange(hash, slot, &b.header)
		h.hash, h.replaced = hash, true
	}
}

// database is the one that has the handle's store now, or nil after a flush.
func (h *handle) database() *DB {
	if h.db.store == h.store {
		return h.db
	}
	for _, db := range h.db.ks.dbs {
		if db.store == h.store {
			return db
		}
	}
	return nil
}

// boxed returns the box of an inline collection of db, which takes its place. It returns any other record as it is.
func (db *DB) boxed(h *header) *header {
	if !h.isCollection() {
		return h
	}
	b := db.ks.handles.of(db, h)
	b.open()
	return &b.header
}

// reclaim takes all handles back and inlines the loose boxes. During a walk, which may have paused in one of
// those, it leaves them and their workspaces intact.
func (hs *handles) reclaim(walking bool) {
	for i := range hs.lent {
		h := &hs.lent[i]
		if h.box.state&viewing != 0 {
			hs.recycle(h.box)
			continue
		}
		if !walking {
			h.writeBack()
		} else if i < len(hs.workspaces) {
			hs.workspaces[i] = nil
		}
		if h.box.state&loose != 0 && !walking {
			hs.recycle(h.box)
		} else {
			h.box.setKey(h.box.keyBytes()) // a copy
			h.box.leaveWorkspace()
		}
		if h.replaced && !h.store.dropped {
			h.record.free(h.store.arena)
		}
	}
	if len(hs.lent) > idleHandles {
		hs.byRecord = nil
	} else if len(hs.lent) > searchedHandles {
		clear(hs.byRecord)
	}
	if hs.lent = emptied(hs.lent); len(hs.stores) > 0 && !walking {
		for _, s := range hs.stores {
			s.inlineLoose()
		}
		hs.stores = emptied(hs.stores)
	}
}

// writeBack inlines the box if it is loose and stored, in its former record if possible.
func (h *handle) writeBack() {
	switch b, s := h.box, h.box.store(); {
	case b.state&loose == 0 || s == nil || s.dropped:
	case h.replaced && s == h.store && h.record.matches(b.keyBytes()) && (!s.bySlot || slotOf(h.hash)+1 == int(b.hashSlot)):
		h.replaced = !s.inline(h.hash, b, h.record)
	default: // it is new, renamed or moved, or the store has been divided by slot since
		s.inline(s.hash(b.keyBytes()), b, nil)
	}
}

func (hs *handles) recycle(b *box) {
	b.clear()
	if idle := &hs.idle[b.typ]; len(*idle) < idleHandles {
		*idle = append(*idle, b)
	}
}

// leaveWorkspace moves what a value has in a workspace to the heap.
func (b *box) leaveWorkspace() {
	owned := func(p []byte) []byte {
		if inWorkspace(p) {
			return append(make([]byte, 0, allocSize(len(p))), p...)
		}
		return p
	}
	switch o := b.object().(type) {
	case *Hash:
		o.packed = owned(o.packed)
	case *Set:
		o.packed = owned(o.packed)
	case *ZSet:
		o.packed = owned(o.packed)
	case *List:
		for i := range o.nodes() {
			nd := o.stored(i)
			o.set(nd, owned(nd.b), nd.n)
		}
	}
	b.object().reckon()
}
