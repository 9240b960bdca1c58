package index

import (
	"cmp"
	"math"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redoubtdb/redoubt/internal/data/search/query"
	"github.com/redoubtdb/redoubt/internal/data/search/schema"
	"github.com/redoubtdb/redoubt/internal/data/search/text"
	"github.com/redoubtdb/redoubt/node/geo"
)

// Criteria select documents.
type Criteria struct {
	Query    *query.Query
	Verbatim bool          // words are not stemmed
	Language text.Language // of the query; empty: the index's
	InFields []string      // the TEXT fields that a word without a field is searched in; empty: all
	// Lenient makes a condition on an unknown field match nothing, as in dialect 1. Otherwise it is an error.
	Lenient bool
	// Allow selects the keys that the search may see. nil: all. It is called without the engine's lock.
	Allow func(key string) bool
}

// Matches are the documents of a view that meet some criteria.
type Matches struct {
	view     *View
	runner   *Runner
	criteria Criteria

	docs    *roaring.Bitmap // nil while only a range is known; see set
	inRange *rangeMatch     // nil unless the query is one large range
	total   int

	scorer     scorer
	expansions int
	distances  []Distances
}

// rangeMatch is a result that is counted and read in order without a set of its documents.
type rangeMatch struct {
	field   *fieldView
	span    span
	expired *roaring.Bitmap
}

// Match evaluates criteria. The Matches are valid while the view is open.
func (v *View) Match(r *Runner, c Criteria) (*Matches, error) {
	m := &Matches{view: v, runner: r, criteria: c}
	if c.Query.KNN != nil && !r.Long() {
		return nil, r.Err()
	}
	expired := m.collect(v.due(&v.deadlines))
	if m.matchLargeRange(expired) {
		return m, r.Err()
	}
	docs := m.eval(c.Query.Root, 1)
	if docs == nil {
		docs = roaring.New()
	}
	if docs = m.subtract(docs, expired); c.Allow != nil {
		const patternWork = 10
		docs = m.filter(docs, func(d *Doc) bool { return r.Spend(patternWork) && c.Allow(d.Key) })
	}
	if c.Query.KNN != nil {
		docs = m.nearest(c.Query.KNN, docs)
	}
	m.docs, m.total = docs, int(docs.GetCardinality())
	return m, r.Err()
}

// Total is the number of documents.
func (m *Matches) Total() int { return m.total }

// largeRange is the number of entries from which a range is not turned into a set.
const largeRange = 1024

func (m *Matches) matchLargeRange(expired *roaring.Bitmap) bool {
	n, ok := m.criteria.Query.Root.(query.Range)
	if !ok || m.criteria.Query.KNN != nil || m.criteria.Allow != nil {
		return false
	}
	f := m.field(n.Field, schema.Numeric)
	if f == nil || f.multiValued > 0 {
		return false
	}
	s := f.ordered.between(n.Min, n.Max)
	if m.total = s.len(); m.total < largeRange {
		return false
	}
	m.inRange = &rangeMatch{f, s, roaring.Or(expired, m.lapsed(f))}
	m.total -= int(m.filter(m.inRange.expired, func(d *Doc) bool { return inRange(&d.values[f.Number], n) }).GetCardinality())
	return true
}

// set returns the documents as a set, for reading only.
func (m *Matches) set() *roaring.Bitmap {
	if m.docs == nil {
		m.docs = m.subtract(m.collect(m.inRange.span), m.inRange.expired)
	}
	return m.docs
}

// eval returns the documents that match a node, for reading only. It returns nil for a node that has
// only stop words, which is no condition at all. The node's words are scored with weight.
func (m *Matches) eval(n query.Node, weight float64) *roaring.Bitmap {
	if !m.runner.Spend(visitWork) {
		return roaring.New()
	}
	switch n := n.(type) {
	case query.And:
		return m.and(n, weight)
	case query.Or:
		return m.or(n, weight)
	case query.Not:
		if docs := m.eval(n.Node, 0); docs != nil {
			return m.subtract(m.view.live.bitmap(), docs)
		}
		return nil
	case query.Optional:
		if m.eval(n.Node, weight) == nil {
			return nil
		}
	case query.Weighted:
		return m.eval(n.Node, weight*n.Weight)
	case query.Term:
		return m.term(n, weight)
	case query.Phrase:
		return m.phrase(n, weight)
	case query.Tags:
		return m.inField(n.Field, schema.Tag, func(f *fieldView) *roaring.Bitmap { return m.tags(f, n.Patterns) })
	case query.Range:
		return m.inField(n.Field, schema.Numeric, func(f *fieldView) *roaring.Bitmap { return m.collect(f.ordered.between(n.Min, n.Max)) })
	case query.Circle:
		return m.inField(n.Field, schema.Geo, func(f *fieldView) *roaring.Bitmap { return m.circle(f, n) })
	case query.VectorRange:
		return m.inField(n.Field, schema.Vector, func(f *fieldView) *roaring.Bitmap { return m.within(f, n) })
	case query.Missing:
		return m.missing(n.Field)
	}
	return m.view.live.bitmap()
}

// and evaluates ranges last, since it may be cheaper to check the documents that are left.
func (m *Matches) and(nodes query.And, weight float64) (docs *roaring.Bitmap) {
	type sizedRange struct {
		query.Range
		field *fieldView
		size  int
	}
	var ranges []sizedRange
	for _, n := range nodes {
		r, isRange := n.(query.Range)
		if !isRange {
			docs = m.intersect(docs, m.eval(n, weight))
		} else if f := m.field(r.Field, schema.Numeric); f != nil && m.runner.Spend(len(f.ordered.runs)/bytesPerWork) {
			ranges = append(ranges, sizedRange{r, f, f.ordered.between(r.Min, r.Max).len()})
		} else {
			docs = roaring.New()
		}
	}
	slices.SortFunc(ranges, func(a, b sizedRange) int { return cmp.Compare(a.size, b.size) })
	for _, r := range ranges {
		const entriesPerVisit = 16
		if docs == nil || int(docs.GetCardinality())*entriesPerVisit > r.size {
			docs = m.intersect(docs, m.eval(r.Range, 0))
			continue
		}
		docs = m.filter(docs, func(d *Doc) bool {
			v := &d.values[r.field.Number]
			return v.lives(m.view.now) && inRange(v, r.Range)
		})
	}
	return docs
}

func inRange(v *value, r query.Range) bool {
	var buf [1]float64
	return slices.ContainsFunc(v.numbers(&buf), func(n float64) bool { return r.Min <= n && n <= r.Max })
}

func (m *Matches) or(nodes query.Or, weight float64) *roaring.Bitmap {
	var u union
	for _, n := range nodes {
		if docs := m.eval(n, weight); docs != nil {
			u.add(m.runner, docs)
		}
	}
	return u.docs
}

// field returns a field that can be searched as a type. Otherwise it returns nil, and may fail the search.
func (m *Matches) field(name string, typ schema.Type) *fieldView {
	switch f := m.view.Schema().Field(name); {
	case f == nil && m.criteria.Lenient && typ != schema.Vector:
	case f == nil:
		m.runner.Fail(schema.Replyf("Unknown field `%.100s`", name))
	case f.Type != typ:
		m.runner.Fail(schema.Replyf("Syntax error: expected a %s field, but `%s` is a %s field", typ, name, f.Type))
	case f.NoIndex:
		m.runner.Fail(schema.Replyf("ERR the field `%s` has NOINDEX and cannot be searched", name))
	default:
		return &m.view.fields[f.Number]
	}
	return nil
}

// inField returns what find finds in a field, without the documents in which that field has expired.
func (m *Matches) inField(name string, typ schema.Type, find func(*fieldView) *roaring.Bitmap) *roaring.Bitmap {
	f := m.field(name, typ)
	if f == nil {
		return roaring.New()
	}
	return m.subtract(find(f), m.lapsed(f))
}

// lapsed returns the documents in which a hash field has expired.
func (m *Matches) lapsed(f *fieldView) *roaring.Bitmap { return m.collect(m.view.due(&f.deadlines)) }

func (m *Matches) missing(name string) *roaring.Bitmap {
	switch def := m.view.Schema().Field(name); {
	case def == nil:
		m.runner.Fail(schema.Replyf("Unknown field `%.100s`", name))
	case !def.IndexMissing:
		m.runner.Fail(schema.Replyf("'ismissing' requires defining the field `%s` with 'INDEXMISSING'", name))
	default:
		f := &m.view.fields[def.Number]
		var u union
		u.add(m.runner, f.missing.bitmap())
		u.add(m.runner, m.lapsed(f))
		return u.docs
	}
	return roaring.New()
}

func (m *Matches) circle(f *fieldView, c query.Circle) *roaring.Bitmap {
	const metersPerDegree = 111_000 // of latitude, rounded down
	reach := c.Meters / metersPerDegree
	return m.filter(m.collect(f.ordered.between(c.Lat-reach, c.Lat+reach)), func(d *Doc) bool {
		for point := range slices.Chunk(d.values[f.Number].rare.numbers, 2) {
			if m.runner.Spend(visitWork) && geo.Distance(geo.Point{Lon: c.Lon, Lat: c.Lat}, geo.Point{Lon: point[1], Lat: point[0]}) <= c.Meters {
				return true
			}
		}
		return false
	})
}

// whole returns all entries of a field.
func (f *fieldView) whole() span { return f.ordered.between(math.Inf(-1), math.Inf(1)) }
