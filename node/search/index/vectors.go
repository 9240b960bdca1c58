package index

import (
	"context"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redoubtdb/redoubt/data/search/query"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/data/search/vector"
)

// Distances are those that one vector condition of a query has found.
type Distances struct {
	Name string
	byID map[uint32]float64
}

// Of returns the distance of a document, if the condition has found it.
func (ds Distances) Of(d *Doc) (float64, bool) {
	distance, ok := ds.byID[d.id]
	return distance, ok
}

// Distances returns the named distances of the query, that of its KNN clause last.
func (m *Matches) Distances() []Distances { return m.distances }

func (m *Matches) nearest(knn *query.KNN, among *roaring.Bitmap) *roaring.Bitmap {
	f := m.field(knn.Field, schema.Vector)
	if f == nil {
		return roaring.New()
	}
	filter := m.vectorFilter(m.subtract(among, m.lapsed(f)))
	options := vector.Options{EFRuntime: knn.EFRuntime, Policy: knn.Policy}
	return m.searchVectors(f, knn.Blob, knn.As, func(ctx context.Context, q vector.Vector) ([]vector.Result, error) {
		return f.vectors.KNN(ctx, q, knn.K, filter, options)
	})
}

// vectorFilter returns nil if docs is nil or has all documents.
func (m *Matches) vectorFilter(docs *roaring.Bitmap) vector.Filter {
	if docs == nil || int(docs.GetCardinality()) == m.view.count {
		return nil
	}
	return docs
}

func (m *Matches) within(f *fieldView, n query.VectorRange, among *roaring.Bitmap) *roaring.Bitmap {
	return m.searchVectors(f, n.Blob, n.As, func(ctx context.Context, q vector.Vector) ([]vector.Result, error) {
		return f.vectors.Range(ctx, q, n.Radius, m.vectorFilter(among), vector.Options{Epsilon: n.Epsilon})
	})
}

// searchVectors returns the documents that search finds, and keeps their distances under a name unless that is empty.
func (m *Matches) searchVectors(f *fieldView, blob, name string, search func(context.Context, vector.Vector) ([]vector.Result, error)) *roaring.Bitmap {
	if m.view.Schema().Field(name) != nil {
		m.runner.Fail(schema.Replyf("Property `%s` already exists in schema", name))
	} else if slices.ContainsFunc(m.distances, func(ds Distances) bool { return ds.Name == name }) {
		m.runner.Fail(schema.Replyf("Property `%.100s` specified more than once", name))
	}
	var results []vector.Result
	m.runner.selfPaced(func(ctx context.Context) error {
		q, err := f.Vector.FromQuery([]byte(blob))
		if err == nil {
			results, err = search(ctx, q)
		}
		return err
	})
	docs, distances := roaring.New(), Distances{name, map[uint32]float64{}}
	for i := 0; i < len(results) && m.runner.Spend(2*visitWork); i++ {
		if docs.Add(results[i].ID); name != "" {
			distances.byID[results[i].ID] = results[i].Distance
		}
	}
	if name != "" {
		m.distances = append(m.distances, distances)
	}
	return docs
}
