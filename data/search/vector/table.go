package vector

import (
	"math"
	"math/bits"
	"sync/atomic"
	"unsafe"
)

// A slot is the position of one vector in the table, and its node in the graph.
type slot = uint32

const (
	noSlot slot = math.MaxUint32
	never       = math.MaxUint64 // the deletion version of a live vector

	chunkBytes    = 256 << 10 // at most, unless one vector is larger; bounds what Set allocates
	maxChunkSlots = 1024
)

// A record describes the vector in a slot.
type record struct {
	created, deleted atomic.Uint64 // versions of the index
	reusable         uint64        // once deleted: the first version whose views cannot reach the slot
	doc              uint32
	sibling          slot // the document's next older vector
	nextPending      slot
	nextDeleted      slot // in store.deleted, then in store.retired
	previousDeleted  slot
}

// visibleAt reports whether a view of a version sees the vector. It may run while the slot is reused: Set stores
// created before deleted, and this loads them in the opposite order.
func (r *record) visibleAt(version uint64) bool {
	return version < r.deleted.Load() && r.created.Load() <= version
}

// A chunk holds consecutive slots. It never moves.
type chunk struct {
	vectors []byte
	records []record
	bottom  []atomic.Uint32    // for each slot, its links on layer 0
	upper   []*[]atomic.Uint32 // for each slot, its links on the layers above, if any

	live      int           // guarded by Index.mu
	fullSince atomic.Uint64 // the version since which all slots have been live, or never
}

// A table stores vectors and their links. It only grows, so a copy stays valid for the slots that it has.
type table struct {
	chunks []*chunk
	slots  slot // in use or awaiting reuse
	shift  uint8
	mask   slot
	stride int // bytes of a vector
	m      int // 0 without a graph
}

func newTable(c Config) table {
	t := table{stride: c.BlobSize()}
	if c.Algorithm == HNSW {
		t.m = c.M
	}
	t.shift = uint8(bits.Len(uint(min(max(chunkBytes/t.slotBytes(), 1), maxChunkSlots))) - 1)
	t.mask = 1<<t.shift - 1
	return t
}

func (t *table) hasGraph() bool { return t.m > 0 }

// slotBytes returns the average memory of a slot.
func (t *table) slotBytes() int {
	n := t.stride + int(unsafe.Sizeof(record{}))
	if t.hasGraph() {
		const pointer, sliceHeader = 8, 24
		n += 4*(2*t.m+1) + pointer + (4*(t.m+1)+sliceHeader)/(t.m-1)
	}
	return n
}

// grow adds a slot.
func (t *table) grow() slot {
	if t.slots&t.mask == 0 {
		n := 1 << t.shift
		c := &chunk{vectors: make([]byte, n*t.stride), records: make([]record, n)}
		if t.hasGraph() {
			c.bottom, c.upper = make([]atomic.Uint32, n*(2*t.m+1)), make([]*[]atomic.Uint32, n)
		}
		c.fullSince.Store(never)
		t.chunks = append(t.chunks, c)
	}
	t.slots++
	return t.slots - 1
}

// countLive records that a slot became live (1) or was deleted (-1) at a version.
func (t *table) countLive(s slot, change int, version uint64) {
	c := t.chunks[s>>t.shift]
	if c.live += change; c.live < len(c.records) {
		version = never
	}
	c.fullSince.Store(version)
}

func (t *table) record(s slot) *record { return &t.chunks[s>>t.shift].records[s&t.mask] }

func (t *table) vector(s slot) []byte {
	at := int(s&t.mask) * t.stride
	return t.chunks[s>>t.shift].vectors[at : at+t.stride]
}

// topLayer returns the highest layer that a node is on.
func (t *table) topLayer(s slot) int {
	if upper := t.chunks[s>>t.shift].upper[s&t.mask]; upper != nil {
		return len(*upper) / (t.m + 1)
	}
	return 0
}

// setTopLayer prepares a node that nothing links to yet.
func (t *table) setTopLayer(s slot, layer int) {
	var upper *[]atomic.Uint32
	if layer > 0 {
		upper = new(make([]atomic.Uint32, layer*(t.m+1)))
	}
	t.chunks[s>>t.shift].upper[s&t.mask] = upper
}

func (t *table) links(s slot, layer int) links {
	c, i := t.chunks[s>>t.shift], int(s&t.mask)
	if layer == 0 {
		n := 2*t.m + 1
		return c.bottom[i*n : (i+1)*n]
	}
	n := t.m + 1
	return (*c.upper[i])[(layer-1)*n : layer*n]
}

// links are the neighbors of a node on one layer: their number, then their slots. Only the builder writes them.
// A concurrent reader may see a mix of the old and new neighbors, all of which are valid nodes.
type links []atomic.Uint32

func (l links) capacity() int { return len(l) - 1 }

func (l links) appendTo(slots []slot) []slot {
	for i := range l[0].Load() {
		slots = append(slots, l[1+i].Load())
	}
	return slots
}

func (l links) set(neighbors []candidate) {
	for i, n := range neighbors {
		l[1+i].Store(n.slot)
	}
	l[0].Store(uint32(len(neighbors)))
}

// add links to s, and reports false if there is no room.
func (l links) add(s slot) bool {
	n := l[0].Load()
	for i := range n {
		if l[1+i].Load() == s {
			return true
		}
	}
	if int(n) == l.capacity() {
		return false
	}
	l[1+n].Store(s)
	l[0].Store(n + 1)
	return true
}

// A slotSet is a bitmap of slots.
type slotSet []uint64

func (b *slotSet) reserve(slots slot) {
	if missing := int(slots/64) + 1 - len(*b); missing > 0 {
		*b = append(*b, make([]uint64, missing)...)
	}
}

func (b slotSet) has(s slot) bool { return b[s/64]&(1<<(s%64)) != 0 }
func (b slotSet) add(s slot)      { b[s/64] |= 1 << (s % 64) }
func (b slotSet) remove(s slot)   { b[s/64] &^= 1 << (s % 64) }
