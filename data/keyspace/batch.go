package keyspace

import (
	"encoding/binary"
	"sync"
)

// Batch has keys with their values on the way into a database. It is filled without
// touching the database, so that many can be filled side by side while another one is
// taken in; only Config, SetTime and SetOwnership must be left alone meanwhile.
//
// A file is loaded this way: Take is the only step that has to be one after the other,
// and it is short.
type Batch struct {
	account // of the objects
	db      *DB
	records []byte // the inline records, one behind the other
	keys    []batchKey
	// spare is where compact values grow before they are as long as they will be.
	spare []byte
	// boxes and workspace are reused for the values that become inline records.
	boxes     spareBoxes
	workspace *workspace
	// fields has a bit, by its hash, for each field of the hash that is being filled.
	fields [16]uint64
}

// batchKey is a key of a batch with its record: a box, or an inline one.
type batchKey struct {
	hash     uint64
	box      *box
	at, size uint32 // of an inline record, in records
	absent   bool   // the key is only looked for
}

const (
	// batchSpare is the size in bytes of Batch.spare: most compact values fit.
	batchSpare = 16 << 10
	// batchKeep is how many bytes of records an empty batch keeps room for.
	batchKeep = 2 << 20
	// ahead is how many keys are looked for at a time, see DB.Take.
	ahead = 32
)

// releasedBatches keep their buffers, which are far larger than the one key of most dumps.
var releasedBatches = sync.Pool{New: func() any { return new(Batch) }}

// NewBatch returns an empty batch for the database.
func (db *DB) NewBatch() *Batch {
	b := releasedBatches.Get().(*Batch)
	b.cfg, b.db = &db.ks.cfg, db
	return b
}

// Release lets NewBatch reuse the batch. Neither it nor a value that was not taken from it may be used again.
func (b *Batch) Release() {
	b.Clear()
	*b = Batch{keys: b.keys, records: b.records, spare: b.spare, workspace: b.workspace}
	releasedBatches.Put(b)
}

// For makes an empty batch one for another database of the same Keyspace.
func (b *Batch) For(db *DB) { b.db = db }

// DB is the database that the batch is for.
func (b *Batch) DB() *DB { return b.db }

// Len is the number of keys.
func (b *Batch) Len() int { return len(b.keys) }

// Clear forgets all keys.
func (b *Batch) Clear() {
	clear(b.keys)
	b.keys, b.records, b.mem = b.keys[:0], b.records[:0], 0
	if cap(b.records) > batchKeep {
		b.keys, b.records = nil, nil
	}
}

// NewHash returns an empty hash to be filled and then added to the batch, before the next
// one is begun. So do the others.
func (b *Batch) NewHash() *Hash {
	clear(b.fields[:])
	return b.begin(TypeHash, b.room()).(*Hash)
}

// begin returns an empty collection that grows in room.
func (b *Batch) begin(typ Type, room []byte) Object {
	x := b.boxes.of(typ)
	b.boxes[typ] = nil // until AddObject has copied it
	x.begin(&b.account, room)
	x.object().reckon()
	return x.object()
}

// smallRoom is room for the types whose changes would shrink spare. Only inline collections gain from it.
func (b *Batch) smallRoom() []byte {
	if !b.db.inlines() {
		return nil
	}
	if b.workspace == nil {
		b.workspace = new(workspace)
	}
	return b.workspace.value[:0]
}

// SetField is Hash.Set for the hash of NewHash, if all its fields are set this way. Most of them need not
// be looked for then.
func (b *Batch) SetField(h *Hash, field, value []byte) (added bool) {
	longest := max(len(field), len(value))
	if h.fields != nil || h.long() || int(h.pairs) >= b.cfg.HashMaxListpackEntries || !packs(longest, b.cfg.HashMaxListpackValue) {
		return h.Set(field, value)
	}
	hash := roughHash(field)
	word, bit := &b.fields[hash/64%uint64(len(b.fields))], uint64(1)<<(hash%64)
	seen := *word&bit != 0
	*word |= bit
	if seen || longest >= 0x80 || len(h.packed) >= batchSpare/2 {
		return h.Set(field, value)
	}
	// Each length is one byte, and spare has room.
	h.packed = append(append(append(h.packed, byte(len(field)), byte(len(value))), field...), value...)
	h.pairs++
	return true
}

// roughHash tells most names of fields apart by their ends. Those that it does not are compared.
func roughHash(b []byte) uint64 {
	n := len(b)
	if n < 4 || n > 16 {
		return processSeed.hash(b)
	}
	ends := uint64(binary.LittleEndian.Uint32(b))<<32 | uint64(binary.LittleEndian.Uint32(b[n-4:]))
	return (ends + uint64(b[n/2])<<28) * 0x9e3779b97f4a7c15 >> 54
}

// NewZSet is NewHash of a sorted set.
func (b *Batch) NewZSet() *ZSet { return b.begin(TypeZSet, b.room()).(*ZSet) }

// NewSet is NewHash of a set.
func (b *Batch) NewSet() *Set { return b.begin(TypeSet, b.smallRoom()).(*Set) }

// NewList is NewHash of a list.
func (b *Batch) NewList() *List { return b.begin(TypeList, b.smallRoom()).(*List) }

// NewStream is NewHash of a stream.
func (b *Batch) NewStream() *Stream { return newStream(&b.account) }

func (b *Batch) room() []byte {
	if b.spare == nil {
		b.spare = make([]byte, 0, batchSpare)
	}
	return b.spare
}

// fitted is p in an allocation of its own, if it has grown in spare.
func (b *Batch) fitted(p []byte) []byte {
	if !sameStart(p, b.spare) {
		return p
	}
	if len(p) == 0 {
		return nil
	}
	return append(make([]byte, 0, allocSize(len(p))), p...)
}

// AddString adds a key with a string.
func (b *Batch) AddString(key, val []byte, atMs int64) {
	if !inlineFits(b.db.arena, key, len(val), atMs) {
		h := boxString(&b.account, 0, key, val, atMs)
		b.addBox(key, h.box())
		return
	}
	record := b.addInline(key, inlineSize(key, len(val), atMs)+usageSize)
	writeInline(record, b.db.arena != nil, key, val, atMs, b.db.ks.fresh())
}

// addInline adds a key, and returns the memory for its inline record.
func (b *Batch) addInline(key []byte, size int) []byte {
	at := len(b.records)
	if at+size > cap(b.records) {
		b.records = append(make([]byte, 0, max(2*cap(b.records), at+size, batchSpare)), b.records...)
	}
	b.records = b.records[:at+size]
	b.keys = append(b.keys, batchKey{hash: b.db.hash(key), at: uint32(at), size: uint32(size)})
	return b.records[at:]
}

// AddObject adds a key with a value that the batch has made.
func (b *Batch) AddObject(key []byte, obj Object, atMs int64) {
	x := obj.base()
	if f, ok := x.inlinable(key); ok && b.db.inlines() {
		f.writeTo(inlineAt(b.addInline(key, f.recordSize(key, atMs))), key, atMs, b.db.ks.fresh())
		b.boxes[x.typ] = x
		return
	}
	switch o := obj.(type) {
	case *Hash:
		o.packed = b.fitted(o.packed)
		o.reckon()
	case *ZSet:
		o.packed = b.fitted(o.packed)
		o.reckon()
	case *Set, *List:
		x.leaveWorkspace()
	}
	x.setKey(key)
	x.setExpire(atMs)
	b.addBox(key, x)
}

func (b *Batch) addBox(key []byte, x *box) {
	x.setUsage(b.db.ks.fresh())
	b.keys = append(b.keys, batchKey{hash: b.db.hash(key), box: x})
}

// AddAbsent adds a key that must not be in the database, and will not be.
func (b *Batch) AddAbsent(key []byte) {
	b.AddString(key, nil, NoExpire)
	b.keys[len(b.keys)-1].absent = true
}

// record is the record of a key as it is in the batch.
func (b *Batch) record(k *batchKey) *header {
	if k.box != nil {
		return &k.box.header
	}
	return inlineAt(b.records[k.at:])
}

// Last is the key that was added last, to say how it is used.
func (b *Batch) Last() Ref { return Ref{h: b.record(&b.keys[len(b.keys)-1])} }

// Take moves all keys of the batch, which is one of the database, into it. It ends at the
// first key that the database has already, unless replace is set, and returns that; the
// batch is of no use then.
func (db *DB) Take(b *Batch, replace bool) (key []byte, found bool) {
	for first := 0; first < len(b.keys); first += ahead {
		part := b.keys[first:min(first+ahead, len(b.keys))]
		var hashes [ahead]uint64
		for i := range part {
			hashes[i] = part[i].hash
		}
		db.touch(hashes[:len(part)])
		for i := range part {
			k := &part[i]
			h := b.record(k)
			slot := db.keysOf(k.hash).find(k.hash, h.keyBytes())
			if slot != nil && !replace {
				return h.keyBytes(), true
			}
			if k.absent {
				continue
			}
			if k.box == nil {
				h = copyInline(db.arena, b.records[k.at:k.at+k.size])
			}
			db.putAt(k.hash, slot, h)
		}
	}
	b.Clear()
	return nil, false
}

// touch is table.touch in the tables of keys.
//
//go:noinline
func (s *store) touch(hashes []uint64) (all uint64) {
	for _, hash := range hashes {
		if t := s.keysOf(hash); t.n > 0 {
			all |= t.bucketOf(hash).meta
		}
	}
	return all
}

// Expect makes room in an empty database for as many keys, and as many with an expiry, as
// are about to come. Fit gives back what was too much.
func (db *DB) Expect(keys, expires int) {
	switch {
	case !db.bySlot:
		db.keys.expect(keys)
		db.expires.expect(expires)
	case db.slots == nil && keys > 0:
		db.slotTables().expect(keys, expires, db.ks.storedSlots(), db.ks.exempt)
	}
}

// Fit gives the room back that Expect made for more keys than came.
func (db *DB) Fit() {
	if db.slots != nil {
		db.slots.fit(db.ks.exempt)
	}
	db.keys.fit()
	db.expires.fit()
}
