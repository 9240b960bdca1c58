package index

import (
	"cmp"
	"math"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redoubtdb/redoubt/data/geo"
	"github.com/redoubtdb/redoubt/data/search/query"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/data/search/text"
)

// Criteria select documents.
type Criteria struct {
	Query         *query.Query
	Verbatim      bool            // words are not stemmed
	Language      text.Language   // of the query; empty: the index's
	InFields      []string        // the TEXT fields that words are searched in; empty: all
	Proximity     query.Proximity // of the intersections that have none of their own
	KeepStopWords bool            // they are searched for, and match nothing
	// Lenient makes a condition on an unknown field match nothing, as in dialect 1. Otherwise it is an error.
	Lenient bool
	// NeedsCondition makes a query of stop words an error, as in Valkey. Otherwise it matches nothing.
	NeedsCondition bool
	// Allow selects the keys that the search may see. nil: all. It is called without the engine's lock.
	Allow func(key string) bool

	Scored       bool   // the caller needs scores or MatchedWords
	Scorer       Scorer // empty: the default
	UnscoredTags bool
	Statistics   *Statistics // of all shards; nil: those of the view
}

// Matches are the documents of a view that meet some criteria.
type Matches struct {
	view     *View
	runner   *Runner
	criteria Criteria

	docs    *roaring.Bitmap // nil while only a range is known; see set
	inRange *rangeMatch     // nil unless the query is one large range
	total   int

	ranking
	leaves     leaves
	root       clause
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
	m := v.newMatches(r, c)
	if c.Query.KNN != nil && !r.Long() {
		return nil, r.Err()
	}
	expired := m.collect(v.due(&v.deadlines))
	if m.matchLargeRange(expired) {
		return m, r.Err()
	}
	docs := m.evalQuery(nil)
	if docs == nil && c.NeedsCondition {
		r.Fail(schema.Reply("Invalid Query Syntax"))
	}
	if docs == nil {
		docs = roaring.New()
	}
	if docs = m.subtract(docs, expired); c.Allow != nil {
		docs = m.filter(docs, func(d *Doc) bool { return r.Spend(patternWork) && c.Allow(d.Key) })
	}
	if c.Query.KNN != nil {
		docs = m.nearest(c.Query.KNN, docs)
	}
	if m.docs, m.total = docs, int(docs.GetCardinality()); m.Ranked() {
		m.prepareScores()
	}
	return m, r.Err()
}

// patternWork is that of checking whether a key is allowed.
const patternWork = 10

func (v *View) newMatches(r *Runner, c Criteria) *Matches {
	var err error
	c.Query, err = c.Query.Split(v.Schema().Separators)
	r.Fail(err)
	m := &Matches{view: v, runner: r, criteria: c, ranking: ranking{scorer: c.scorer()}}
	if c.Proximity != (query.Proximity{}) {
		m.needOffsets()
	}
	if c.Scored && v.Schema().ScoreField != nil {
		m.scorer = cmp.Or(m.scorer, DocScore)
	}
	return m
}

// needOffsets fails a search that depends on the positions of words, if the index has NOOFFSETS.
func (m *Matches) needOffsets() {
	if m.view.Schema().NoOffsets {
		m.runner.Fail(schema.Reply("Index does not support offsets"))
	}
}

// Query is the query as the index has read it; see query.Query.Split.
func (m *Matches) Query() *query.Query { return m.criteria.Query }

// Total is the number of documents.
func (m *Matches) Total() int { return m.total }

// largeRange is the number of entries from which a range is not turned into a set.
const largeRange = 1024

func (m *Matches) matchLargeRange(expired *roaring.Bitmap) bool {
	n, ok := m.criteria.Query.Root.(query.Range)
	if !ok || m.criteria.Query.KNN != nil || m.criteria.Allow != nil || m.Ranked() {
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

// cheaperToVisit reports whether checking some documents, nil for all, costs less than collecting entries.
func cheaperToVisit(docs *roaring.Bitmap, entries span) bool {
	const entriesPerVisit = 16
	return docs != nil && int(docs.GetCardinality())*entriesPerVisit <= entries.len()
}

func (m *Matches) numbers(f *fieldView, r query.Range, among *roaring.Bitmap) *roaring.Bitmap {
	if entries := f.ordered.between(r.Min, r.Max); m.runner.Spend(len(entries.runs)/bytesPerWork) && !cheaperToVisit(among, entries) {
		return m.collect(entries)
	}
	return m.filter(m.orAll(among), func(d *Doc) bool { return inRange(&d.values[f.Number], r) })
}

func inRange(v *value, r query.Range) bool {
	var buf [1]float64
	return slices.ContainsFunc(v.numbers(&buf), func(n float64) bool { return r.Min <= n && n <= r.Max })
}

// field returns a field that can be searched as a type. Otherwise it returns nil, and may fail the search.
func (m *Matches) field(name string, typ schema.Type) *fieldView {
	switch f := m.view.Schema().Field(name); {
	case f == nil && m.view.UnknownField != nil:
		m.runner.Fail(m.view.UnknownField)
	case f == nil && m.criteria.Lenient && typ != schema.Vector:
	case f == nil:
		m.runner.Fail(schema.Replyf("Unknown field `%.100s`", name))
	case f.Type != typ:
		m.runner.Fail(schema.Replyf("Syntax error: expected a %s field, but `%s` is a %s field", typ, name, f.Type))
	case f.NoIndex:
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
		m.runner.Fail(cmp.Or(m.view.UnknownField, schema.Replyf("Unknown field `%.100s`", name)))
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

func (m *Matches) circle(f *fieldView, c query.Circle, among *roaring.Bitmap) *roaring.Bitmap {
	const metersPerDegree = 111_000 // of latitude, rounded down
	reach := c.Meters / metersPerDegree
	if band := f.ordered.between(c.Lat-reach, c.Lat+reach); !cheaperToVisit(among, band) {
		among = m.intersect(among, m.collect(band))
	}
	return m.filter(among, func(d *Doc) bool {
		var buf [1]float64
		for point := range slices.Chunk(d.values[f.Number].numbers(&buf), 2) {
			if m.runner.Spend(visitWork) && geo.Distance(geo.Point{Lon: c.Lon, Lat: c.Lat}, geo.Point{Lon: point[1], Lat: point[0]}) <= c.Meters {
				return true
			}
		}
		return false
	})
}

// whole returns all entries of a field.
func (f *fieldView) whole() span { return f.ordered.between(math.Inf(-1), math.Inf(1)) }
