package vector

import (
	"cmp"
	"math"
	"slices"
	"sync"
)

const (
	scanBatch        = 64
	prefetchDistance = 6 << 10 // bytes ahead of a sequential scan

	// A filter with less than one in sparseFilter of the slots is enumerated. Otherwise all slots are tested against it.
	sparseFilter = 8

	// minRangeWidth is the least beam width with which a range query looks for its first match.
	minRangeWidth = 32
)

var walkers = sync.Pool{New: func() any { return new(walker) }}

// A search is one query in progress.
type search struct {
	*walker
	view    *View
	query   []byte
	filter  Filter
	options Options
	results collector
	matches int    // an estimate of the vectors that pass the filter: the cost of brute force
	queued  []slot // vectors that passed and await their distances

	// Every vector of the view was reachable from entry or in pending when the search began.
	entry   slot
	pending queue
}

func newSearch(v *View, query Vector, filter Filter, o Options, results collector) *search {
	s := &search{walker: walkers.Get().(*walker), view: v, query: query.data, filter: filter, options: o, results: results, matches: v.vectors}
	s.results.pacer = &s.pacer
	if filter != nil {
		s.matches = int(min(filter.GetCardinality(), uint64(v.documents)) * uint64(v.vectors) / uint64(v.documents))
	}
	x := v.index
	x.mu.Lock()
	defer x.mu.Unlock()
	if v.element == nil {
		panic("vector: search on a closed view")
	}
	s.table, s.measure, s.compared, s.entry, s.pending = v.store.table, x.measure, 0, v.store.entry, v.store.pending
	return s
}

func (s *search) release() {
	s.stop()
	s.table, s.pacer, s.met = table{}, pacer{}, s.met[:0]
	walkers.Put(s.walker)
}

// visible avoids a cache miss on the record if the whole chunk is visible.
func (s *search) visible(at slot) bool {
	return s.chunks[at>>s.shift].fullSince.Load() <= s.view.version || s.record(at).visibleAt(s.view.version)
}

func (s *search) passes(at slot) bool {
	return s.visible(at) && (s.filter == nil || s.filter.Contains(s.record(at).doc))
}

// consider queues a vector for comparison with the query if it passes. The caller ends with flush.
func (s *search) consider(at slot) {
	s.spend(stepCost)
	if s.passes(at) {
		if s.queued = append(s.queued, at); len(s.queued) == scanBatch {
			s.flush()
		}
	}
}

func (s *search) flush() {
	for _, c := range s.score(s.query, s.queued) {
		s.results.offer(s.record(c.slot).doc, c.distance)
	}
	s.queued = s.queued[:0]
}

// bruteForce compares the query with every vector that passes.
func (s *search) bruteForce() {
	if s.filter != nil && s.matches < int(s.slots)/sparseFilter {
		s.considerFilter()
	} else {
		for i := 0; i < len(s.chunks) && s.err == nil; i++ {
			s.considerChunk(i)
		}
	}
	s.flush()
}

// considerChunk scans a chunk. If all of its vectors pass, it reads only the records of those that are near enough.
func (s *search) considerChunk(i int) {
	c := s.chunks[i]
	if s.filter != nil || c.fullSince.Load() > s.view.version {
		for at := slot(i) << s.shift; at < min(slot(i+1)<<s.shift, s.slots); at++ {
			s.consider(at)
		}
		return
	}
	following := s.chunks[min(i+1, len(s.chunks)-1)].vectors
	for j := range c.records {
		at, next := j*s.stride, following
		if ahead := at + prefetchDistance; ahead < len(c.vectors) {
			next = c.vectors[ahead:]
		} else if ahead -= len(c.vectors); ahead < len(following) {
			next = following[ahead:]
		}
		if d := s.distance(s.query, c.vectors[at:at+s.stride], next); d <= s.results.bound {
			s.results.offer(c.records[j].doc, d)
		}
	}
	s.spend(len(c.vectors) + len(c.records)*stepCost/4)
}

// considerFilter looks up the vectors of the filter's documents. The index maps documents to their present vectors
// only, so it then adds the vectors that were deleted since the view was taken.
func (s *search) considerFilter() {
	x, mu := s.view.store, &s.view.index.mu
	var ids, slots []uint32
	lookUp := func() {
		mu.Lock()
		for _, id := range ids {
			for at := x.firstSlot(id); at != noSlot; at = x.table.record(at).sibling {
				if x.table.record(at).visibleAt(s.view.version) {
					slots = append(slots, at)
				}
			}
		}
		mu.Unlock()
		s.spend(len(ids) * stepCost)
		for _, at := range slots {
			s.consider(at)
		}
		ids, slots = ids[:0], slots[:0]
	}
	s.filter.Iterate(func(id uint32) bool {
		if ids = append(ids, id); len(ids) == lockedSteps {
			lookUp()
		}
		return s.err == nil
	})
	lookUp()

	mu.Lock()
	s.table = x.table
	at, deletions := x.deleted.last, x.deletions-s.view.deletions
	mu.Unlock()
	for ; deletions > 0 && s.err == nil; deletions-- {
		s.consider(at)
		at = s.record(at).previousDeleted
	}
}

// considerPending compares the query with the vectors that are not in the graph.
func (s *search) considerPending() {
	for q := s.pending; q.length > 0 && s.err == nil; {
		s.consider(q.pop(&s.table))
	}
	s.flush()
}

// prefersGraph estimates whether a beam of some width costs less than brute force. Filling the beam takes about m
// distances per entry, divided by the fraction of vectors that pass.
func (s *search) prefersGraph(width int) bool {
	if s.options.Policy == Graph {
		return true
	}
	matches := float64(s.matches)
	return float64(width)*float64(s.m)*float64(s.view.vectors) < matches*matches
}

// budget returns the number of distances after which the graph has cost more than brute force would. That happens
// when the vectors that pass are far from the query.
func (s *search) budget() int {
	if s.options.Policy == Graph {
		return 2 * int(s.slots)
	}
	return s.matches
}

// nearestInGraph reports whether it found k documents.
func (s *search) nearestInGraph() bool {
	width := max(s.options.EFRuntime, s.results.k)
	if !s.prefersGraph(width) {
		return false
	}
	from := s.descend(s.query, s.entry, 0)
	passes := func(c candidate) bool {
		s.met = append(s.met, c.distance)
		return s.passes(c.slot)
	}
	for first := true; s.traverse(from, beamSearch{query: s.query, width: width, reach: noReach, limit: s.budget(), accept: passes}); first = false {
		for _, c := range s.beam {
			s.results.offer(s.record(c.slot).doc, -c.distance)
		}
		if first {
			s.considerPending()
		}
		if s.results.compact(); len(s.results.list) == s.results.k {
			return !s.metCopies(math.Nextafter(s.results.bound, noReach)) // more copies of the farthest would change nothing
		}
		if len(s.beam) < width { // the graph has no more
			break
		}
		s.met = s.met[:0]
		width *= 2 // several vectors in the beam belong to one document
	}
	return false
}

// rangeInGraph reports whether it explored the whole radius within its budget.
func (s *search) rangeInGraph() bool {
	width := max(s.options.EFRuntime, minRangeWidth)
	if !s.prefersGraph(width) {
		return false
	}
	complete := s.traverse(s.descend(s.query, s.entry, 0), beamSearch{
		query: s.query, width: width, reach: min(s.results.bound*(1+s.options.Epsilon), math.MaxFloat64), limit: s.budget(),
		accept: func(c candidate) bool {
			if s.met = append(s.met, c.distance); c.distance <= s.results.bound && s.passes(c.slot) {
				s.results.offer(s.record(c.slot).doc, c.distance)
			}
			return s.visible(c.slot)
		},
	})
	if !complete || len(s.beam) < width { // a short beam means that the traversal was confined to a part of the graph
		return false
	}
	s.considerPending()
	return !s.metCopies(s.results.bound)
}

// metCopies reports whether the traversal has met, within a distance, more equally distant vectors than a new node
// links to. The graph may then have further copies that no link leads to; see builder.diversify.
func (s *search) metCopies(within float64) bool {
	counts := map[float64]int{}
	for _, distance := range s.met {
		if distance > within {
			continue
		}
		s.spend(stepCost)
		if counts[distance]++; counts[distance] > max(s.m/2, 1) {
			return true
		}
	}
	return false
}

// A collector keeps the k nearest documents within a bound. A document may be offered several times.
type collector struct {
	k     int
	bound float64
	list  []Result
	pacer *pacer
}

func (c *collector) offer(id uint32, distance float64) {
	if distance > c.bound {
		return
	}
	if c.list = append(c.list, Result{id, distance}); len(c.list) >= 2*c.k+16 {
		c.compact()
	}
}

// compact reduces the list to the result so far, and tightens the bound.
func (c *collector) compact() {
	c.sort(func(a, b Result) int { return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Distance, b.Distance)) })
	c.list = slices.CompactFunc(c.list, func(a, b Result) bool { return a.ID == b.ID })
	c.sort(func(a, b Result) int { return cmp.Or(cmp.Compare(a.Distance, b.Distance), cmp.Compare(a.ID, b.ID)) })
	if len(c.list) >= c.k {
		c.list = c.list[:c.k]
		c.bound = c.list[c.k-1].Distance
	}
}

func (c *collector) sort(compare func(a, b Result) int) {
	slices.SortFunc(c.list, func(a, b Result) int {
		if c.pacer.spend(stepCost / 4); c.pacer.err != nil {
			return 0 // ends the sort in linear time
		}
		return compare(a, b)
	})
}
