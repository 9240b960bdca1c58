package vector

import "slices"

const (
	// Nodes do not know which nodes link to them, so removing any takes a pass over the graph. A sweep waits until
	// one node in sweepFraction is obsolete, which makes its cost per deletion constant.
	sweepFraction = 16

	// lockedSteps bounds the slots that are handled in one hold of Index.mu.
	lockedSteps = 128
)

// collectDeleted takes over deleted vectors that no view can see, and reports whether there may be more.
func (b *builder) collectDeleted() bool {
	b.spend(lockedSteps * stepCost / 8)
	x := b.index
	x.mu.Lock()
	defer x.mu.Unlock()
	b.refresh()
	for range lockedSteps {
		if x.deleted.length == 0 {
			return false
		}
		r := b.record(x.deleted.first)
		stillPending := x.pending.length > 0 && r.created.Load() >= b.record(x.pending.first).created.Load()
		if stillPending || r.deleted.Load() > x.oldestVersion() {
			return false
		}
		if s := x.deleted.pop(&x.table); b.members.has(s) {
			b.markObsolete(s)
		} else {
			x.retire(s)
		}
	}
	return true
}

// sweep replaces all links to obsolete nodes, and retires those nodes.
func (b *builder) sweep() {
	entry := noSlot
	for s := range b.survivors {
		top := b.topLayer(s)
		for layer := range top + 1 {
			b.repair(s, layer)
		}
		if entry == noSlot || top > b.topLayer(entry) {
			entry = s
		}
	}
	if b.err != nil {
		return
	}
	b.entry = entry
	x := b.index
	for batch := range slices.Chunk(b.obsoleteList, lockedSteps) {
		x.mu.Lock()
		x.entry = entry
		for _, s := range batch {
			b.members.remove(s)
			b.obsolete.remove(s)
			x.retire(s)
		}
		x.mu.Unlock()
		b.spend(lockedSteps * stepCost)
	}
	b.size -= len(b.obsoleteList)
	b.obsoleteList = nil
	b.reconnectOrphans()
}

// survivors yields the nodes that are not obsolete, until the builder is canceled.
func (b *builder) survivors(yield func(slot) bool) {
	for s := slot(0); s < b.slots && b.err == nil; s++ {
		b.spend(stepCost)
		if b.members.has(s) && !b.obsolete.has(s) && !yield(s) {
			return
		}
	}
}

// repair replaces a node's links to obsolete nodes with links to their neighbors. If the node loses most of its
// links, too few of those may be left, and it searches the graph for more.
func (b *builder) repair(s slot, layer int) {
	l := b.links(s, layer)
	b.neighbors = l.appendTo(b.neighbors[:0])
	if !slices.ContainsFunc(b.neighbors, b.obsolete.has) {
		return
	}
	before := len(b.neighbors)
	kept := make([]candidate, 0, before)
	b.visited.reserve(b.slots)
	b.visit(s)
	for _, n := range b.neighbors {
		if !b.obsolete.has(n) {
			b.visit(n)
			kept = append(kept, candidate{noReach, n})
		}
	}
	b.batch = b.batch[:0]
	for _, n := range b.neighbors {
		if b.obsolete.has(n) {
			b.batch = b.links(n, layer).appendTo(b.batch)
		}
	}
	b.batch = slices.DeleteFunc(b.batch, func(n slot) bool { return b.obsolete.has(n) || !b.visit(n) })
	b.forgetVisits()
	replacements := b.score(b.vector(s), b.batch)
	sortCandidates(replacements)
	repaired := b.diversify(kept, replacements, before)

	var found []candidate
	if 2*len(kept) < before { // before the links change: the search may need them
		found = b.findNeighbors(s, candidate{b.distance(b.vector(s), b.vector(s), nil), s}, layer)
	}
	l.set(repaired)
	for _, n := range repaired[len(kept):] {
		b.links(n.slot, layer).add(s)
	}
	b.connect(s, found, layer)
}

// connect links a node with each of neighbors, in both directions.
func (b *builder) connect(s slot, neighbors []candidate, layer int) {
	for _, n := range neighbors {
		b.link(s, n, layer)
		b.link(n.slot, candidate{n.distance, s}, layer)
	}
}

// reconnectOrphans links the nodes that cannot be reached from the entry point on the bottom layer.
func (b *builder) reconnectOrphans() {
	if b.entry == noSlot {
		return
	}
	var reached slotSet
	reached.reserve(b.slots)
	flood := func(from slot) {
		reached.add(from)
		for stack := []slot{from}; len(stack) > 0 && b.err == nil; b.spend(stepCost) {
			b.neighbors = b.links(stack[len(stack)-1], 0).appendTo(b.neighbors[:0])
			stack = stack[:len(stack)-1]
			for _, n := range b.neighbors {
				if !reached.has(n) {
					reached.add(n)
					stack = append(stack, n)
				}
			}
		}
	}
	flood(b.entry)
	// Some nodes stay orphans, such as the many copies of one vector. The limit keeps a sweep's cost in proportion.
	attempts := b.size/sweepFraction + lockedSteps
	for s := range b.survivors {
		if reached.has(s) {
			continue
		}
		if attempts--; attempts < 0 {
			return
		}
		from := b.descend(b.vector(s), b.entry, 0)
		if !reached.has(from.slot) {
			from = candidate{b.distance(b.vector(s), b.vector(b.entry), nil), b.entry}
		}
		b.connect(s, b.findNeighbors(s, from, 0), 0)
		flood(s)
	}
}
