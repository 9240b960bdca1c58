package vector

import (
	"cmp"
	"math"
	"slices"
)

// A candidate is a node with its distance from some vector.
type candidate struct {
	distance float64
	slot     slot
}

func sortCandidates(c []candidate) {
	slices.SortFunc(c, func(a, b candidate) int { return cmp.Compare(a.distance, b.distance) })
}

// A minHeap has its nearest candidate first.
type minHeap []candidate

func (h *minHeap) push(c candidate) {
	*h = append(*h, c)
	s, i := *h, len(*h)-1
	for ; i > 0 && c.distance < s[(i-1)/2].distance; i = (i - 1) / 2 {
		s[i] = s[(i-1)/2]
	}
	s[i] = c
}

func (h *minHeap) pop() candidate {
	s, n := *h, len(*h)-1
	first, last, i := s[0], s[n], 0
	for child := 1; child < n; child = 2*i + 1 {
		if child+1 < n && s[child+1].distance < s[child].distance {
			child++
		}
		if last.distance <= s[child].distance {
			break
		}
		s[i], i = s[child], child
	}
	s[i], *h = last, s[:n]
	return first
}

// A walker computes distances and traverses the graph for one goroutine.
type walker struct {
	table
	measure
	pacer
	compared int // distances computed

	visited  slotSet // empty between traversals
	trail    []slot  // the members of visited
	frontier minHeap
	beam     minHeap // with negated distances, so the farthest is first
	batch    []slot
	scores   []candidate
	met      []float64 // the distances of the nodes that a query has followed; see search.metCopies
}

// score returns the distances of slots from query. The result is valid until the next call.
func (w *walker) score(query []byte, slots []slot) []candidate {
	w.scores = w.scores[:0]
	if len(slots) == 0 {
		return nil
	}
	next := w.vector(slots[0])
	for i, s := range slots {
		current := next
		if i+1 < len(slots) {
			next = w.vector(slots[i+1])
		}
		w.scores = append(w.scores, candidate{w.distance(query, current, next), s})
		w.spend(w.stride + stepCost)
	}
	w.compared += len(slots)
	return w.scores
}

// visit marks a node, and reports whether this is its first visit. It skips nodes that are newer than the table.
func (w *walker) visit(s slot) bool {
	if s >= w.slots || w.visited.has(s) {
		return false
	}
	w.visited.add(s)
	w.trail = append(w.trail, s)
	return true
}

func (w *walker) forgetVisits() {
	for _, s := range w.trail {
		w.visited.remove(s)
	}
	w.trail = w.trail[:0]
}

// expand scores the neighbors of a node that have not been visited.
func (w *walker) expand(query []byte, s slot, layer int) []candidate {
	l := w.links(s, layer)
	w.batch = w.batch[:0]
	for i := range l[0].Load() {
		if n := l[1+i].Load(); w.visit(n) {
			w.batch = append(w.batch, n)
		}
	}
	w.spend(stepCost)
	return w.score(query, w.batch)
}

// descentWidth is the beam width on the upper layers. HNSW's greedy descent, of width 1, often ends in the wrong
// cluster once the oldest nodes are deleted, because they have most of the links between clusters.
const descentWidth = 4

// descend searches from entry through the layers above layer, and returns the nearest node that it finds.
func (w *walker) descend(query []byte, entry slot, layer int) candidate {
	w.visited.reserve(w.slots)
	nearest := candidate{w.distance(query, w.vector(entry), nil), entry}
	accept := func(c candidate) bool {
		if c.distance < nearest.distance {
			nearest = c
		}
		return true
	}
	for l := w.topLayer(entry); l > layer && w.err == nil; l-- {
		w.traverse(nearest, beamSearch{query: query, layer: l, width: descentWidth, reach: noReach, limit: math.MaxInt, accept: accept})
	}
	return nearest
}

// A beamSearch describes a best-first traversal of one layer.
type beamSearch struct {
	query []byte
	layer int
	width int     // how many accepted nodes to keep: HNSW's ef
	reach float64 // nodes within this distance are followed even if the beam has no room for them
	limit int     // give up when walker.compared exceeds this
	// accept decides whether a node counts toward the width. The traversal passes through the others.
	accept func(candidate) bool
}

var noReach = math.Inf(-1)

// traverse leaves the nearest accepted nodes in w.beam. It reports false if it gave up or was canceled.
func (w *walker) traverse(from candidate, b beamSearch) bool {
	defer w.forgetVisits()
	w.frontier, w.beam = w.frontier[:0], w.beam[:0]
	w.visit(from.slot)
	for found := []candidate{from}; ; {
		for _, c := range found {
			if len(w.beam) == b.width && c.distance >= -w.beam[0].distance && c.distance > b.reach {
				continue
			}
			w.frontier.push(c)
			if b.accept(c) {
				if w.beam.push(candidate{-c.distance, c.slot}); len(w.beam) > b.width {
					w.beam.pop()
				}
			}
		}
		if w.err != nil || w.compared > b.limit {
			return false
		}
		if len(w.frontier) == 0 {
			return true
		}
		c := w.frontier.pop()
		if len(w.beam) == b.width && c.distance > max(-w.beam[0].distance, b.reach) {
			return true
		}
		found = w.expand(b.query, c.slot, b.layer)
	}
}
