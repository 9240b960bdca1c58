package search

import (
	"cmp"
	"iter"
	"slices"

	"github.com/redoubtdb/redoubt/node/internal/search/aggregate"
	"github.com/redoubtdb/redoubt/node/internal/search/index"
)

// Merge returns the input of a plan, given the Documents of all shards one after the other.
func (g *Aggregation) Merge(plan *aggregate.Plan, shards iter.Seq2[aggregate.Document, error]) iter.Seq2[aggregate.Document, error] {
	knn := g.criteria.Query.KNN
	if knn == nil {
		return shards
	}
	column := slices.IndexFunc(plan.Inputs, func(in aggregate.Input) bool { return in.Source == knn.As }) // see loadFirst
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
