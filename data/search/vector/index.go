// Package vector finds the documents whose vectors are nearest to a query, exactly (FLAT) or through a graph (HNSW).
//
// Set, Delete, View, Memory and Stats take a time that does not depend on the size of the index, so the engine can
// call them under its lock. Searches and Run do the long work: they hold no lock meanwhile, stop when their context
// ends, and leave a processor to the rest of the server. All methods are safe for concurrent use.
//
// Every change advances the index's version, and each vector records the versions of its creation and deletion.
// A View is a version: it sees exactly the vectors of that moment. Vectors that Run has not yet added to the graph
// are compared with the query one by one. A deleted vector stays in the graph while a view can see it, and its
// memory is reused once no view can reach it, so views should be short-lived. When half of the memory is
// unused, Run copies the rest and frees the original.
//
// One goroutine per HNSW index inserts into the graph. Deleted nodes stay in the graph until they are a
// sixteenth of it, and one pass then replaces the links to them. A filtered KNN query uses brute force when
// that is estimated to be cheaper, or when the graph yields fewer than k documents. Searches and insertion
// run in slices of 250 µs on all processors but one, because Go polls the network only every 10 ms while
// every processor is busy.
package vector

import (
	"container/list"
	"sync"
)

// An Index holds the vectors of one field.
type Index struct {
	config  Config
	measure measure
	wake    chan struct{} // tells Run that there may be work

	building sync.Mutex // guards builder
	builder  builder

	mu sync.Mutex // held only for bounded steps
	*store
	copying bool     // a compaction is running
	changed []uint32 // the documents that it has to copy again
}

// A store holds the vectors of an index until a compaction replaces it. Index.mu guards it.
type store struct {
	table     table
	version   uint64
	docs      map[uint32]slot // the first of each document's vectors, which are listed newest first
	vectors   int             // live
	deletions int             // of vectors, ever
	views     list.List       // of *View, oldest first
	entry     slot            // where graph searches start
	pending   queue           // not yet in the graph, in order of creation
	deleted   queue           // in order of deletion
	retired   queue           // deleted and out of the graph; FLAT reuses slots straight from deleted
}

// A queue is a list of slots that is linked through their records.
type queue struct {
	first, last slot
	length      int
	next        func(*record) *slot
}

func (q *queue) push(t *table, s slot) {
	if q.length == 0 {
		q.first = s
	} else {
		*q.next(t.record(q.last)) = s
	}
	q.last = s
	q.length++
}

func (q *queue) pop(t *table) slot {
	s := q.first
	if q.length--; q.length > 0 {
		q.first = *q.next(t.record(s))
	}
	return s
}

// New returns an empty index, or the error of Config.Validate.
func New(c Config) (*Index, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	c = c.WithDefaults()
	x := &Index{config: c, measure: newMeasure(c), wake: make(chan struct{}, 1), store: newStore(c)}
	x.builder = newBuilder(x)
	return x, nil
}

func newStore(c Config) *store {
	x := &store{table: newTable(c), docs: map[uint32]slot{}, entry: noSlot}
	x.pending.next = func(r *record) *slot { return &r.nextPending }
	x.deleted.next = func(r *record) *slot { return &r.nextDeleted }
	x.retired.next = x.deleted.next
	return x
}

// Config returns the configuration, with defaults filled in.
func (x *Index) Config() Config { return x.config }

// Set replaces the vectors of a document. They must have been decoded with the index's Config. Setting the same
// vectors again changes nothing, so a write to another field of the document costs no work on the graph.
// If vectors were appended, only those are inserted.
func (x *Index) Set(id uint32, vectors ...Vector) {
	for _, v := range vectors {
		x.mustFit(v)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if !x.set(id, vectors) {
		return
	}
	if x.copying {
		x.changed = append(x.changed, id)
	}
	x.notify()
}

// set reports whether the vectors differ from those that the document had.
func (x *store) set(id uint32, vectors []Vector) bool {
	kept, extends := x.extendedBy(id, vectors)
	if !extends {
		x.remove(id)
	} else if vectors = vectors[kept:]; len(vectors) == 0 {
		return false
	}
	first := x.firstSlot(id)
	for i := range vectors {
		s := x.allocate()
		copy(x.table.vector(s), vectors[i].data)
		r := x.table.record(s)
		r.doc, r.sibling, first = id, first, s
		x.version++
		r.created.Store(x.version)
		r.deleted.Store(never)
		x.table.countLive(s, 1, x.version)
		if x.table.hasGraph() {
			x.pending.push(&x.table, s)
		}
	}
	if first != noSlot {
		x.docs[id] = first
	}
	x.vectors += len(vectors)
	return true
}

// Delete removes the vectors of a document, if it has any.
func (x *Index) Delete(id uint32) { x.Set(id) }

func (x *Index) mustFit(v Vector) {
	if len(v.data) != x.config.BlobSize() {
		panic("vector: the vector was not decoded for this index")
	}
}

func (x *store) firstSlot(id uint32) slot {
	if s, ok := x.docs[id]; ok {
		return s
	}
	return noSlot
}

// extendedBy returns the number of a document's vectors, and reports whether these begin with them.
func (x *store) extendedBy(id uint32, vectors []Vector) (n int, extends bool) {
	for s := x.firstSlot(id); s != noSlot; s = x.table.record(s).sibling {
		n++
	}
	for s, i := x.firstSlot(id), n-1; s != noSlot; s, i = x.table.record(s).sibling, i-1 {
		if i >= len(vectors) || string(x.table.vector(s)) != string(vectors[i].data) {
			return n, false
		}
	}
	return n, true
}

func (x *store) remove(id uint32) {
	x.version++
	for s := x.firstSlot(id); s != noSlot; s = x.table.record(s).sibling {
		r := x.table.record(s)
		r.deleted.Store(x.version)
		x.table.countLive(s, -1, x.version)
		r.reusable, r.previousDeleted = x.version, x.deleted.last
		x.deleted.push(&x.table, s)
		x.vectors--
		x.deletions++
	}
	delete(x.docs, id)
}

func (x *store) allocate() slot {
	free := &x.retired
	if !x.table.hasGraph() {
		free = &x.deleted
	}
	if free.length > 0 && x.table.record(free.first).reusable <= x.oldestVersion() {
		return free.pop(&x.table)
	}
	return x.table.grow()
}

// retire frees a slot that is out of the graph. Searches of the views that are open now may still reach it.
func (x *store) retire(s slot) {
	x.version++
	x.table.record(s).reusable = x.version
	x.retired.push(&x.table, s)
}

// oldestVersion returns the lowest version of any present or future view.
func (x *store) oldestVersion() uint64 {
	if oldest := x.views.Front(); oldest != nil {
		return oldest.Value.(*View).version
	}
	return x.version
}

func (x *Index) notify() {
	if !x.table.hasGraph() && !x.table.oversized(x.vectors) {
		return
	}
	select {
	case x.wake <- struct{}{}:
	default:
	}
}

// Stats describes an index at one moment.
type Stats struct {
	Documents int
	Vectors   int
	Pending   int   // vectors that Run has yet to add to the graph
	Memory    int64 // bytes that the live vectors and their links take
	Allocated int64 // Memory, and the bytes that are kept for future vectors
}

// Stats returns the present counts.
func (x *Index) Stats() Stats {
	const mapEntry = 16
	x.mu.Lock()
	defer x.mu.Unlock()
	docs, slotBytes := int64(len(x.docs))*mapEntry, int64(x.table.slotBytes())
	return Stats{
		Documents: len(x.docs), Vectors: x.vectors, Pending: x.pending.length,
		Memory:    docs + int64(x.vectors)*slotBytes,
		Allocated: docs + int64(len(x.table.chunks))<<x.table.shift*slotBytes,
	}
}

// Memory returns Stats().Memory. It falls with each Delete, as eviction requires.
func (x *Index) Memory() int64 { return x.Stats().Memory }
