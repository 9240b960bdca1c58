package search

import (
	"cmp"
	"iter"
	"slices"

	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// Scoring is how the shards rank the documents of a request alike. Every request implements it.
type Scoring interface {
	// StatisticsRounds is how often the coordinator must add up the Statistics of all shards before the search.
	StatisticsRounds() int
	// Statistics returns one shard's part in a round.
	Statistics(r *index.Runner, v *View, allow func(key string) bool) (*index.Statistics, error)
	// UseStatistics sets the sum of the rounds so far. With nil, a view uses its own.
	UseStatistics(*index.Statistics)
}

// StatisticsRounds implements Scoring.
func (q *Request) StatisticsRounds() int {
	switch {
	case q.criteria.NeedsBest():
		return 2
	case q.criteria.NeedsStatistics():
		return 1
	}
	return 0
}

// Statistics implements Scoring.
func (q *Request) Statistics(r *index.Runner, v *View, allow func(key string) bool) (*index.Statistics, error) {
	return v.Statistics(r, q.restricted(allow))
}

// UseStatistics implements Scoring.
func (q *Request) UseStatistics(s *index.Statistics) { q.criteria.Statistics = s }

// Pipelined is a request whose steps the coordinator runs on the documents of all shards: an Aggregation or a Hybrid.
type Pipelined interface {
	Scoring
	Compile(*schema.Schema) (*aggregate.Plan, error)
	Documents(r *index.Runner, v *View, allow func(key string) bool, plan *aggregate.Plan) iter.Seq2[aggregate.Document, error]
	Merge(plan *aggregate.Plan, shards iter.Seq2[aggregate.Document, error]) iter.Seq2[aggregate.Document, error]
}

// Merge returns the input of a plan, given the Documents of all shards one after the other.
func (g *Aggregation) Merge(plan *aggregate.Plan, shards iter.Seq2[aggregate.Document, error]) iter.Seq2[aggregate.Document, error] {
	knn := g.criteria.Query.KNN
	if knn == nil {
		return shards
	}
	column := slices.IndexFunc(plan.Inputs, func(in aggregate.Input) bool { return in.Source == knn.As }) // ParseAggregation loads it
	distance := func(d aggregate.Document) float64 {
		n, _ := d.Values[column].Float()
		return n
	}
	return func(yield func(aggregate.Document, error) bool) {
		var nearest []aggregate.Document
		trim := func() {
			slices.SortStableFunc(nearest, func(a, b aggregate.Document) int { return cmp.Compare(distance(a), distance(b)) })
			nearest = nearest[:min(knn.K, len(nearest))]
		}
		for d, err := range shards {
			if err != nil {
				yield(d, err)
				return
			}
			if nearest = append(nearest, d); len(nearest)/2 > knn.K {
				trim()
			}
		}
		trim()
		for _, d := range nearest {
			if !yield(d, nil) {
				return
			}
		}
	}
}

// Add includes another shard's part of the index. The progress is that of the slowest shard.
func (i *Info) Add(other *Info) {
	s, o := &i.Stats, &other.Stats
	s.Docs += o.Docs
	s.MaxID += o.MaxID
	s.Terms += o.Terms
	s.Records += o.Records
	s.PendingVectors += o.PendingVectors
	s.InvertedBytes += o.InvertedBytes
	s.VectorBytes += o.VectorBytes
	s.DocBytes += o.DocBytes
	if s.Failures.Count += o.Failures.Count; s.Failures.LastError == "" {
		s.Failures.LastError, s.Failures.LastKey = o.Failures.LastError, o.Failures.LastKey
	}
	i.Failed, i.Reverted = i.Failed || other.Failed, i.Reverted || other.Reverted
	for n, size := range other.FieldSizes {
		if n == len(i.FieldSizes) {
			i.FieldSizes = append(i.FieldSizes, 0)
		}
		i.FieldSizes[n] += size
	}
	i.Furthest = max(i.Furthest, other.Progress)
	i.Cursors += other.Cursors
	i.AllCursors += other.AllCursors
	i.Progress, i.Uses = min(i.Progress, other.Progress), max(i.Uses, other.Uses)
}

// Size is about the number of bytes in a row.
func (r *Row) Size() int {
	const overhead = 32
	size := overhead + len(r.Key) + len(r.SortKey.Text)
	for _, f := range r.Fields {
		size += overhead + len(f.Name) + len(f.Value)
	}
	return size
}

// CountKeys returns the number of documents whose keys a filter allows.
func (v *View) CountKeys(r *index.Runner, allow func(key string) bool) (int, error) {
	all, err := ParseSearch([]string{v.Name, "*", "LIMIT", "0", "0"})
	if err != nil {
		return 0, err
	}
	result, err := all.Run(r, v, allow)
	return result.Total, err
}
