package vector

import "slices"

// oversized reports whether at most half of the table is needed, and a copy would save at least two chunks.
// So the cost of copies per deletion is constant.
func (t *table) oversized(needed int) bool { return int(t.slots)-needed >= max(needed, 2<<t.shift) }

// mustCompact reports whether compact is due.
func (b *builder) mustCompact() bool {
	x := b.index
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.table.oversized(max(x.vectors, b.size+x.pending.length))
}

// compact replaces the index's store by a copy without unused slots. The graph keeps its shape, and open views
// keep the old store. If it is canceled, nothing changes.
func (b *builder) compact() {
	x := b.index
	x.mu.Lock()
	b.refresh()
	view, pending := x.view(), x.pending
	x.copying = true
	x.mu.Unlock()
	defer view.Close()

	c := compaction{from: b, to: newStore(x.config), places: make([]slot, b.slots)}
	c.to.version = view.version
	c.copyVectors()
	c.copyGraph(pending)
	for c.catchUp() {
		b.spend(checkInterval)
	}
}

// A compaction is a copy in progress. A view protects the vectors that it reads, and the graph does not change
// because the builder is the one that copies.
type compaction struct {
	from   *builder
	to     *store
	nodes  nodes  // of the copy
	places []slot // the new slot for each old one, or noSlot
}

// copyVectors copies the vectors that are live or in the graph, in their order.
func (c *compaction) copyVectors() {
	b, t := c.from, &c.to.table
	for s := slot(0); s < b.slots && b.err == nil; s++ {
		b.spend(stepCost)
		if c.places[s] = noSlot; c.live(s) || b.members.has(s) {
			c.places[s] = t.grow()
			b.spend(copy(t.vector(c.places[s]), b.vector(s)))
		}
	}
	for from, to := range c.copied {
		if !c.live(from) {
			continue // a zero record is visible to no view
		}
		old, r := b.record(from), t.record(to)
		r.doc, r.sibling = old.doc, c.place(old.sibling)
		r.created.Store(old.created.Load())
		r.deleted.Store(never)
		t.countLive(to, 1, c.to.version)
		c.to.vectors++
		// A document's first vector is its newest.
		if first := c.to.firstSlot(r.doc); first == noSlot || t.record(first).created.Load() < r.created.Load() {
			c.to.docs[r.doc] = to
		}
	}
}

func (c *compaction) live(s slot) bool { return c.from.record(s).visibleAt(c.to.version) }

func (c *compaction) place(s slot) slot {
	if s == noSlot {
		return noSlot
	}
	return c.places[s]
}

// copied yields the old and the new slot of each vector, until the builder is canceled.
func (c *compaction) copied(yield func(from, to slot) bool) {
	for from, to := range c.places {
		if c.from.spend(stepCost); c.from.err != nil || to != noSlot && !yield(slot(from), to) {
			return
		}
	}
}

// copyGraph copies the links, and the queue of vectors that have none yet.
func (c *compaction) copyGraph(pending queue) {
	b, t := c.from, &c.to.table
	c.nodes.reserve(t.slots)
	for from, to := range c.copied {
		if !b.members.has(from) {
			continue
		}
		t.setTopLayer(to, b.topLayer(from))
		for layer := range b.topLayer(from) + 1 {
			b.neighbors = b.links(from, layer).appendTo(b.neighbors[:0])
			for _, n := range b.neighbors {
				t.links(to, layer).add(c.places[n])
			}
			b.spend(len(b.neighbors) * stepCost)
		}
		if c.nodes.add(to); !c.live(from) {
			c.nodes.markObsolete(to)
		}
	}
	for ; pending.length > 0 && b.err == nil; b.spend(stepCost) {
		if to := c.places[pending.pop(&b.table)]; to != noSlot {
			c.to.pending.push(t, to)
		}
	}
	c.to.entry = c.place(b.entry)
}

// catchUp copies some of the documents that have changed meanwhile, and reports whether there are more.
// After the last one it puts the copy in use.
func (c *compaction) catchUp() (more bool) {
	b, x := c.from, c.from.index
	x.mu.Lock()
	defer x.mu.Unlock()
	batch := x.changed[:min(len(x.changed), lockedSteps)]
	if b.err == nil {
		for _, id := range batch {
			c.to.set(id, x.vectorsOf(id))
		}
		if x.changed = x.changed[len(batch):]; len(x.changed) > 0 {
			return true
		}
		x.store, b.nodes, b.entry = c.to, c.nodes, c.to.entry
		b.refresh()
	}
	x.copying, x.changed = false, nil
	return false
}

// vectorsOf returns the vectors of a document without copying them.
func (x *store) vectorsOf(id uint32) (vectors []Vector) {
	for s := x.firstSlot(id); s != noSlot; s = x.table.record(s).sibling {
		vectors = append(vectors, Vector{data: x.table.vector(s)})
	}
	slices.Reverse(vectors)
	return vectors
}
