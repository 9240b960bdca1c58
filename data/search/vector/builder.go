package vector

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
)

// Run keeps the graph up to date, and frees unused memory, until ctx ends. Without it searches stay correct, but
// compare the query with every vector, and an HNSW index does not reuse memory.
func (x *Index) Run(ctx context.Context) {
	for x.Build(ctx) == nil {
		select {
		case <-x.wake:
		case <-ctx.Done():
		}
	}
}

// Build does the work that is due, and returns nil when there is none left. After it was canceled,
// another call continues the work.
func (x *Index) Build(ctx context.Context) error {
	x.building.Lock()
	defer x.building.Unlock()
	b := &x.builder
	if x.config.Algorithm == Flat && !b.mustCompact() {
		return ctx.Err()
	}
	b.start(ctx)
	defer b.stop()
	for b.err == nil {
		switch {
		case x.config.Algorithm == HNSW && b.collectDeleted():
		case len(b.obsoleteList) > 0 && len(b.obsoleteList)*sweepFraction >= b.size:
			b.sweep()
		case b.mustCompact():
			b.compact()
		case !b.insertNext():
			return b.err
		}
	}
	return b.err
}

// The builder is the only writer of the graph.
type builder struct {
	walker
	index  *Index
	random *rand.Rand
	entry  slot
	nodes

	// Buffers.
	candidates []candidate
	neighbors  []slot
}

// nodes are the slots that are in the graph.
type nodes struct {
	members      slotSet
	size         int
	obsolete     slotSet // members that no view can see
	obsoleteList []slot
}

func (n *nodes) reserve(slots slot) {
	n.members.reserve(slots)
	n.obsolete.reserve(slots)
}

func (n *nodes) add(s slot) {
	n.members.add(s)
	n.size++
}

func (n *nodes) markObsolete(s slot) {
	n.obsolete.add(s)
	n.obsoleteList = append(n.obsoleteList, s)
}

func newBuilder(x *Index) builder {
	return builder{walker: walker{measure: x.measure}, index: x, random: rand.New(rand.NewPCG(1, 1)), entry: noSlot}
}

// refresh extends the builder to all slots. The caller holds Index.mu.
func (b *builder) refresh() {
	b.table = b.index.table
	b.nodes.reserve(b.slots)
}

// insertNext takes the oldest pending vector into the graph, and reports false if there is none.
func (b *builder) insertNext() bool {
	x := b.index
	x.mu.Lock()
	b.refresh()
	pending, oldest := x.pending, x.oldestVersion()
	x.mu.Unlock()
	if pending.length == 0 {
		return false
	}
	b.spend(stepCost)
	if b.record(pending.first).deleted.Load() > oldest && !b.insert(pending.first) {
		return true
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.pending.pop(&x.table)
	x.entry = b.entry
	return true
}

// insert adds a node. If it is canceled, it reports false and leaves the graph unchanged.
func (b *builder) insert(s slot) bool {
	top := int(-math.Log(1-b.random.Float64()) / math.Log(float64(b.m)))
	neighbors := make([][]candidate, top+1)
	if b.entry != noSlot {
		from := b.descend(b.vector(s), b.entry, top)
		for layer := min(top, b.topLayer(b.entry)); layer >= 0; layer-- {
			if neighbors[layer] = b.findNeighbors(s, from, layer); len(neighbors[layer]) > 0 {
				from = neighbors[layer][0]
			}
		}
	}
	if b.err != nil {
		return false
	}
	// A search may arrive through the first link to the node, so its own links come first.
	b.setTopLayer(s, top)
	for layer, list := range neighbors {
		b.links(s, layer).set(list)
	}
	for layer, list := range neighbors {
		for _, n := range list {
			b.link(n.slot, candidate{n.distance, s}, layer)
		}
	}
	if b.entry == noSlot || top > b.topLayer(b.entry) {
		b.entry = s
	}
	b.nodes.add(s)
	return true
}

// findNeighbors searches a layer for the nodes that s should link to, nearest first.
func (b *builder) findNeighbors(s slot, from candidate, layer int) []candidate {
	b.traverse(from, beamSearch{
		query: b.vector(s), layer: layer, width: max(b.index.config.EFConstruction, b.m), reach: noReach, limit: math.MaxInt,
		accept: func(c candidate) bool { return c.slot != s && !b.obsolete.has(c.slot) },
	})
	b.candidates = slices.Grow(b.candidates[:0], len(b.beam))[:len(b.beam)]
	for i := len(b.beam) - 1; i >= 0; i-- {
		c := b.beam.pop()
		b.candidates[i] = candidate{-c.distance, c.slot}
	}
	return b.diversify(make([]candidate, 0, b.m), b.candidates, b.m)
}

// diversify extends chosen to at most limit neighbors, from candidates that are sorted by distance. As in HNSW's
// heuristic, it skips a candidate that is nearer to a chosen neighbor than to the node. Equal distances get at most
// half of the links, so that copies of one vector do not link only to each other. chosen may be candidates[:0].
func (b *builder) diversify(chosen, candidates []candidate, limit int) []candidate {
	for _, c := range candidates {
		if len(chosen) >= limit {
			break
		}
		if i := len(chosen) - max(limit/2, 1); i >= 0 && chosen[i].distance == c.distance {
			continue
		}
		v := b.vector(c.slot)
		if !slices.ContainsFunc(chosen, func(n candidate) bool {
			b.spend(b.stride + stepCost)
			return b.distance(v, b.vector(n.slot), nil) < c.distance
		}) {
			chosen = append(chosen, c)
		}
	}
	return chosen
}

// link adds a link from a node. If the node has no room, its neighbors are chosen again.
func (b *builder) link(from slot, to candidate, layer int) {
	l := b.links(from, layer)
	if l.add(to.slot) {
		return
	}
	b.neighbors = slices.DeleteFunc(l.appendTo(b.neighbors[:0]), b.obsolete.has)
	b.candidates = append(append(b.candidates[:0], to), b.score(b.vector(from), b.neighbors)...)
	if len(b.candidates) > l.capacity() {
		sortCandidates(b.candidates)
		b.candidates = b.diversify(b.candidates[:0], b.candidates, l.capacity())
	}
	l.set(b.candidates)
}
