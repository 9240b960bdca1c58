package vector

import (
	"cmp"
	"container/list"
	"context"
	"fmt"
	"math"
)

// A View is the content of an index at one moment. It may run several searches, also concurrently.
type View struct {
	index     *Index
	store     *store
	element   *list.Element // in store.views; nil once closed
	version   uint64
	vectors   int
	documents int
	deletions int
}

// View fixes the present vectors. The caller must close it.
func (x *Index) View() *View {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.view()
}

func (x *Index) view() *View {
	v := &View{index: x, store: x.store, version: x.version, vectors: x.vectors, documents: len(x.docs), deletions: x.deletions}
	v.element = x.views.PushBack(v)
	return v
}

// Close releases the view, after its searches have returned. Further calls do nothing.
func (v *View) Close() {
	x := v.index
	x.mu.Lock()
	defer x.mu.Unlock()
	if v.element == nil {
		return
	}
	v.store.views.Remove(v.element)
	v.element = nil
	if x.deleted.length > 0 {
		x.notify()
	}
}

// A Filter is the set of documents that a search may return; *roaring.Bitmap is one. It may contain documents
// without vectors. Its methods must not block. A nil Filter admits all documents.
type Filter interface {
	Contains(id uint32) bool
	GetCardinality() uint64
	Iterate(yield func(id uint32) bool)
}

// Policy selects how an HNSW index answers a query.
type Policy uint8

const (
	Auto       Policy = iota // by estimated cost
	BruteForce               // compare the query with every vector that passes the filter: Redis's ADHOC_BF
	Graph                    // search the graph first: Redis's BATCHES
)

// Options override the index's settings for one query. Zero values keep them, and FLAT ignores them.
type Options struct {
	EFRuntime int
	Epsilon   float64
	Policy    Policy
}

// A Result is a document with the distance of its nearest vector.
type Result struct {
	ID       uint32
	Distance float64
}

// KNN returns the k documents that are nearest to query, ordered by distance and then by ID. It returns fewer only
// if fewer pass the filter.
func (v *View) KNN(ctx context.Context, query Vector, k int, filter Filter, options Options) ([]Result, error) {
	return v.search(ctx, query, filter, options, collector{k: min(k, v.documents), bound: math.Inf(1)}, (*search).nearestInGraph)
}

// Range returns the documents whose distance from query is at most radius, ordered by distance and then by ID.
func (v *View) Range(ctx context.Context, query Vector, radius float64, filter Filter, options Options) ([]Result, error) {
	if !(radius >= 0) {
		return nil, fmt.Errorf("%s: negative radius (%g) given in a range query", invalidQuery, radius)
	}
	if v.index.measure.single { // a distance that is written like the radius is within it
		radius = max(radius, float64(float32(min(radius, math.MaxFloat32))))
	}
	return v.search(ctx, query, filter, options, collector{k: v.documents, bound: radius}, (*search).rangeInGraph)
}

// search tries inGraph if the index has a graph, and falls back to brute force.
func (v *View) search(ctx context.Context, query Vector, filter Filter, o Options, results collector, inGraph func(*search) bool) ([]Result, error) {
	x := v.index
	x.mustFit(query)
	o.EFRuntime, o.Epsilon = cmp.Or(o.EFRuntime, x.config.EFRuntime), cmp.Or(o.Epsilon, x.config.Epsilon)
	if err := cmp.Or(checkRange("EF_RUNTIME", o.EFRuntime, 1, MaxEFRuntime), checkEpsilon(o.Epsilon)); err != nil {
		return nil, fmt.Errorf("%s: %w", invalidQuery, err)
	}
	if results.k <= 0 {
		return nil, ctx.Err()
	}
	s := newSearch(v, query, filter, o, results)
	defer s.release()
	s.start(ctx)
	if s.entry == noSlot || o.Policy == BruteForce || !inGraph(s) {
		s.bruteForce()
	}
	if s.err == nil {
		s.results.compact()
	}
	if s.err != nil {
		return nil, s.err
	}
	return s.results.list, nil
}
