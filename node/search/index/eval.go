package index

import (
	"cmp"
	"math"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redoubtdb/redoubt/data/search/query"
	"github.com/redoubtdb/redoubt/data/search/schema"
)

// evalQuery evaluates the query without its KNN clause, for some documents; nil: for all.
func (m *Matches) evalQuery(among *roaring.Bitmap) (docs *roaring.Bitmap) {
	docs, m.root = m.eval(m.criteria.Query.Root, scope{among: among, weight: 1, recorded: m.Ranked()})
	return docs
}

// orAll returns docs, or all documents if that is nil.
func (m *Matches) orAll(docs *roaring.Bitmap) *roaring.Bitmap {
	if docs == nil {
		return m.view.live.bitmap()
	}
	return docs
}

// eval returns the documents that match a node, for reading only. It returns nil for a node that has
// only stop words, which is no condition at all.
func (m *Matches) eval(n query.Node, s scope) (docs *roaring.Bitmap, c clause) {
	if !m.runner.Spend(visitWork) {
		return roaring.New(), c
	}
	c.first = len(m.leaves.all)
	switch n := n.(type) {
	case query.And:
		return m.eval(query.Near{Nodes: n}, s)
	case query.Weighted:
		s.weight *= n.Weight
		return m.eval(n.Node, s)
	case query.Near:
		docs = m.guarded(s, func(s scope) *roaring.Bitmap { return m.and(n, s, &c) })
	case query.Phrase:
		docs = m.guarded(s, func(s scope) *roaring.Bitmap { return m.phrase(n, s, &c) })
	case query.Or:
		docs = m.or(n, s, &c)
	case query.Not:
		never := &guard{} // leaves are needed below only to check proximity
		if docs, _ = m.eval(n.Node, scope{among: s.among, guard: never}); docs != nil {
			docs = m.subtract(m.orAll(s.among), docs)
		}
		never.docs = roaring.New()
	case query.Optional:
		s.alternative = true
		if docs, c = m.eval(n.Node, s); docs != nil {
			docs = m.orAll(s.among)
		}
	default:
		docs = m.condition(n, s)
	}
	if c.end = len(m.leaves.all); len(c.children) == 1 {
		c = c.children[0]
	}
	return docs, c
}

// condition is eval for a node without children.
func (m *Matches) condition(n query.Node, s scope) *roaring.Bitmap {
	numeric := s
	numeric.recorded = s.recorded && !m.scorer.standard()
	switch n := n.(type) {
	case query.Term:
		return m.term(n, s)
	case query.Tags:
		return m.inField(n.Field, schema.Tag, func(f *fieldView) *roaring.Bitmap { return m.tags(f, n.Patterns, s) })
	case query.Range:
		return m.constant(numeric, m.inField(n.Field, schema.Numeric, func(f *fieldView) *roaring.Bitmap { return m.numbers(f, n, s.among) }))
	case query.Circle:
		return m.constant(numeric, m.inField(n.Field, schema.Geo, func(f *fieldView) *roaring.Bitmap { return m.circle(f, n, s.among) }))
	case query.VectorRange:
		return m.inField(n.Field, schema.Vector, func(f *fieldView) *roaring.Bitmap { return m.within(f, n, s.among) })
	case query.Missing:
		return m.missing(n.Field)
	}
	return m.constant(s, m.orAll(s.among))
}

// and evaluates its cheapest nodes first, and each of the others only for the documents that are left.
func (m *Matches) and(n query.Near, s scope, c *clause) (docs *roaring.Bitmap) {
	slop, inOrder := *cmp.Or(n.Slop, m.criteria.Proximity.Slop, new(-1)), *cmp.Or(n.InOrder, m.criteria.Proximity.InOrder, new(false))
	positional := slop >= 0 || inOrder
	s.recorded = s.recorded || positional
	order, costs, children := make([]int, len(n.Nodes)), make([]int, len(n.Nodes)), make([]*clause, len(n.Nodes))
	for i, node := range n.Nodes {
		order[i], costs[i] = i, m.cost(node)
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(costs[a], costs[b]) })
	for _, i := range order {
		if found, child := m.eval(n.Nodes[i], s); found != nil {
			docs = m.intersect(s.among, found)
			s.among, children[i] = docs, &child
		}
	}
	c.intersection = true
	for _, child := range children {
		if child != nil {
			c.children = append(c.children, *child)
		}
	}
	if slop < 0 {
		slop = math.MaxInt
	}
	if positional && len(c.children) > 1 {
		m.needOffsets()
		docs = m.near(docs, c.children, slop, inOrder)
	}
	return docs
}

// cost orders the nodes of an intersection: tags, words, ranges by their size, and then what is checked document by document.
func (m *Matches) cost(n query.Node) (cost int) {
	query.Walk(n, func(n query.Node) {
		m.runner.Spend(1)
		switch n := n.(type) {
		case query.Term:
			cost = max(cost, 1)
		case query.Not, query.Optional, query.All:
			cost = max(cost, 2)
		case query.Range:
			if f := m.field(n.Field, schema.Numeric); f != nil && m.runner.Spend(len(f.ordered.runs)/bytesPerWork) {
				cost = max(cost, 2+f.ordered.between(n.Min, n.Max).len())
			}
		case query.Phrase, query.Near, query.Circle:
			cost = max(cost, math.MaxInt-1)
		case query.VectorRange:
			cost = math.MaxInt
		}
	})
	return cost
}

func (m *Matches) or(nodes query.Or, s scope, c *clause) *roaring.Bitmap {
	var u union
	s.alternative = true
	for _, n := range nodes {
		if docs, child := m.eval(n, s); docs != nil {
			u.add(m.runner, docs)
			c.children = append(c.children, child)
		}
	}
	return u.docs
}
