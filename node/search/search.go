package search

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/query"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// Search is a parsed FT.SEARCH.
type Search struct {
	Request

	order         index.Order
	offset, limit int
	returned      []returned // nil: the whole document
	excerpts      excerpts

	noContent, withScores, withSortKeys bool
}

// returned is one entry of RETURN.
type returned struct{ source, name string }

// ParseSearch reads the arguments of FT.SEARCH, of which there are at least two.
func ParseSearch(args []string) (*Search, error) {
	s := &Search{Request: Request{Index: args[0]}, limit: 10}
	var filters query.And
	a := schema.NewArgs(args[2:])
	for a.More() {
		switch option := a.Keyword(); option {
		case "NOCONTENT":
			s.noContent = true
		case "WITHSCORES":
			s.withScores = true
		case "WITHSORTKEYS":
			s.withSortKeys = true
		case "RETURN":
			s.readReturn(a)
		case "SORTBY":
			if s.order = (index.Order{By: strings.TrimPrefix(a.String(option), "@")}); !a.Take("ASC") {
				s.order.Descending = a.Take("DESC")
			}
		case "LIMIT":
			if s.offset, s.limit = a.Count(option), a.Count(option); s.limit > MaxResults-s.offset {
				a.Fail("LIMIT exceeds maximum of %d", MaxResults)
			}
		case "INFIELDS":
			s.criteria.InFields = a.List(option)
		case "INKEYS":
			keys := slices.Sorted(slices.Values(a.List(option)))
			s.criteria.Allow = func(key string) bool { _, found := slices.BinarySearch(keys, key); return found }
		case "FILTER":
			filters = append(filters, query.Range{Field: a.String(option), Min: readBound(a, math.Inf(1)), Max: readBound(a, math.Inf(-1))})
		case "GEOFILTER":
			circle, err := query.NewCircle(a.String(option), a.Number(option), a.Number(option), a.Number(option), a.String(option))
			if filters = append(filters, circle); err != nil {
				a.Fail("%v", err)
			}
		case "HIGHLIGHT":
			s.excerpts.readHighlight(a)
		case "SUMMARIZE":
			s.excerpts.readSummarize(a)
		default:
			if !s.readOption(option, a) {
				a.Unknown()
			}
		}
	}
	if err := s.parseQuery(args[1], a); err != nil {
		return nil, err
	}
	q := s.criteria.Query
	if len(filters) > 0 {
		q.Rewrite(func(root query.Node) query.Node {
			nodes, ok := root.(query.And)
			if !ok {
				nodes = query.And{root}
			}
			return slices.Concat(filters, nodes)
		})
	}
	if q.KNN != nil && s.order.By == "" {
		s.order = index.Order{By: q.KNN.As}
	}
	s.criteria.Scored = s.limit > 0 && (s.order.By == "" || s.withScores || s.excerpts.wanted())
	return s, nil
}

// readBound reads one end of a FILTER. An excluded one is replaced by its neighbor in the direction inward.
func readBound(a *schema.Args, inward float64) float64 {
	text, excluded := strings.CutPrefix(a.String("FILTER"), "(")
	n, ok := query.ParseNumber(text)
	if !ok {
		a.Fail("Bad arguments for FILTER: expected a number, got `%.40s`", text)
	}
	if excluded {
		return math.Nextafter(n, inward)
	}
	return n
}

func (s *Search) readReturn(a *schema.Args) {
	list := schema.NewArgs(a.List("RETURN"))
	for s.noContent = s.noContent || !list.More(); list.More(); {
		source := list.String("RETURN")
		field := returned{source, source}
		if list.Take("AS") {
			field.name = list.String("RETURN")
		}
		s.returned = append(s.returned, field)
	}
	if list.Err() != nil {
		a.Fail("RETURN path AS name - must be accompanied with NAME")
	} else if len(s.returned) > schema.MaxFields {
		a.Fail("ERR RETURN may name %d fields", schema.MaxFields)
	}
}

// Row is one document of a result.
type Row struct {
	Key      string
	Score    float64 // only if the request asks for it
	SortKey  index.SortKey
	Distance float64 // of a KNN query
	Fields   []Field
}

// Field is a returned value.
type Field struct{ Name, Value string }

// Result is what a search finds, on one shard or on all.
type Result struct {
	Total     int
	Rows      []Row
	TiesByKey bool // rows with equal sort keys are ordered by index.CompareKeys
}

// Run returns the final result if one view has all documents. allow selects the keys that may be seen; nil: all.
func (s *Search) Run(r *index.Runner, v *View, allow func(key string) bool) (Result, error) {
	return s.rows(r, v, allow, s.offset, s.offset+s.limit)
}

// Rows returns what one of several shards contributes to Merge.
func (s *Search) Rows(r *index.Runner, v *View, allow func(key string) bool) (Result, error) {
	if knn := s.criteria.Query.KNN; knn != nil {
		return s.rows(r, v, allow, 0, knn.K)
	}
	return s.rows(r, v, allow, 0, s.offset+s.limit)
}

// Merge returns the final result from the Rows of all shards. Unless all have TiesByKey, ties keep the order of the shards.
func (s *Search) Merge(shards []Result) (all Result) {
	all.TiesByKey = !slices.ContainsFunc(shards, func(shard Result) bool { return !shard.TiesByKey })
	for _, shard := range shards {
		all.Total, all.Rows = all.Total+shard.Total, append(all.Rows, shard.Rows...)
	}
	if knn := s.criteria.Query.KNN; knn != nil && all.Total > knn.K {
		slices.SortStableFunc(all.Rows, func(a, b Row) int { return cmp.Compare(a.Distance, b.Distance) })
		all.Total, all.Rows = knn.K, all.Rows[:knn.K]
	}
	slices.SortStableFunc(all.Rows, func(a, b Row) int {
		order := a.SortKey.Compare(b.SortKey, s.order.Descending || s.order.By == "")
		if order == 0 && all.TiesByKey {
			return index.CompareKeys(a.Key, b.Key)
		}
		return order
	})
	all.Rows = all.Rows[min(s.offset, len(all.Rows)):min(s.offset+s.limit, len(all.Rows))]
	return all
}

func (s *Search) rows(r *index.Runner, v *View, allow func(string) bool, from, to int) (Result, error) {
	m, err := s.match(r, v, allow)
	if err != nil {
		return Result{}, err
	}
	hits, err := m.Top(s.order, to)
	if err != nil {
		return Result{}, err
	}
	hits = hits[min(from, len(hits)):]
	const rowWork = 10
	if !r.Spend(rowWork * len(hits)) {
		return Result{}, r.Err()
	}
	result := Result{m.Total(), make([]Row, len(hits)), s.order.By == "" && m.Ranked()}
	for i, hit := range hits {
		row := Row{Key: hit.Key, SortKey: hit.SortKey}
		if s.withScores {
			row.Score = m.Score(hit.Doc)
		}
		if distances := m.Distances(); s.criteria.Query.KNN != nil {
			row.Distance, _ = distances[len(distances)-1].Of(hit.Doc)
		}
		result.Rows[i] = row
	}
	if !s.noContent {
		s.load(r, v, m, docsOf(hits), result.Rows)
	}
	return result, r.Err()
}

func docsOf(hits []index.Hit) []*index.Doc {
	docs := make([]*index.Doc, len(hits))
	for i, hit := range hits {
		docs[i] = hit.Doc
	}
	return docs
}

// A column reads one returned value.
type column struct {
	name      string
	distances *index.Distances // nil: the value is read from source
	source    index.Source
}

// columns are the entries of RETURN, or else the values that precede the whole document.
func (s *Search) columns(v *View, distances []index.Distances) (columns []column, err error) {
	fields := s.returned
	if fields == nil {
		for _, ds := range distances {
			fields = append(fields, returned{ds.Name, ds.Name})
		}
		if v.Schema().JSON && v.Schema().Field(s.order.By) != nil && !s.valkey { // as in Redis
			fields = append(fields, returned{s.order.By, s.order.By})
		}
	}
	for _, f := range fields {
		if i := slices.IndexFunc(distances, func(ds index.Distances) bool { return ds.Name == f.source }); i >= 0 {
			columns = append(columns, column{name: f.name, distances: &distances[i]})
			continue
		}
		source, err := s.source(v, f.source)
		if err != nil {
			return nil, err
		}
		columns = append(columns, column{name: f.name, source: source})
	}
	return columns, nil
}

func (col *column) read(d *index.Doc, c *index.Content, asArray bool) (string, bool) {
	if col.distances == nil {
		return c.Get(col.source, asArray)
	}
	distance, ok := col.distances.Of(d)
	return aggregate.FormatNumber(distance), ok
}

func (s *Search) load(r *index.Runner, v *View, m *index.Matches, docs []*index.Doc, rows []Row) {
	columns, err := s.columns(v, m.Distances())
	r.Fail(err)
	treatments, err := s.excerpts.treatments(v.Schema(), s.returned)
	r.Fail(err)
	var treated []treatedValue
	v.Load(r, docs, func(i int, c *index.Content) {
		add := func(name, value string, t *treatment) {
			if t != nil {
				treated = append(treated, treatedValue{t, i, len(rows[i].Fields)})
			}
			rows[i].Fields = append(rows[i].Fields, Field{name, value})
		}
		for _, column := range columns {
			t := treatments[column.name]
			if t != nil && !c.IsString(column.source) {
				t = nil
			}
			if value, ok := column.read(docs[i], c, s.asArrays() && t == nil); ok {
				add(column.name, value, t)
			}
		}
		if s.returned == nil {
			c.Each(s.asArrays(), func(name, value string) { add(name, value, treatments[name]) })
		}
	})
	treat(r, m, docs, rows, treated)
}
