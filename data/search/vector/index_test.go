package vector

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/RoaringBitmap/roaring/v2"
)

type idSet map[uint32]bool

func (s idSet) Contains(id uint32) bool         { return s[id] }
func (s idSet) GetCardinality() uint64          { return uint64(len(s)) }
func (s idSet) Iterate(yield func(uint32) bool) { maps.Keys(s)(yield) }

// A model holds the same documents as an index, and searches them by the definitions of the metrics.
type model map[uint32][][]float64

func (m model) nearest(metric Metric, query []float64, filter Filter) (all []Result) {
	for id, vectors := range m {
		if filter != nil && !filter.Contains(id) {
			continue
		}
		best := math.Inf(1)
		for _, v := range vectors {
			var dot, l2, vv, qq float64
			for i, q := range query {
				dot, l2, vv, qq = dot+q*v[i], l2+(q-v[i])*(q-v[i]), vv+v[i]*v[i], qq+q*q
			}
			best = min(best, [...]float64{L2: l2, IP: 1 - dot, Cosine: 1 - dot/max(math.Sqrt(vv*qq), 1e-300)}[metric])
		}
		all = append(all, Result{id, best})
	}
	slices.SortFunc(all, func(a, b Result) int { return cmp.Or(cmp.Compare(a.Distance, b.Distance), cmp.Compare(a.ID, b.ID)) })
	return all
}

type fixture struct {
	*Index
	t      *testing.T
	model  model
	random *rand.Rand
}

func newFixture(t *testing.T, c Config) *fixture {
	x, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	return &fixture{x, t, model{}, rand.New(rand.NewPCG(3, 4))}
}

// point returns multiples of 1/16, whose L2 and IP distances are exact in every type.
func (f *fixture) point() []float64 {
	p := make([]float64, f.config.Dim)
	for i := range p {
		p[i] = float64(f.random.IntN(129)-64) / 16
	}
	return p
}

func (f *fixture) encode(p []float64) Vector {
	v, err := f.config.FromNumbers(p)
	if err != nil {
		panic(err)
	}
	return v
}

func (f *fixture) set(id int, points ...[]float64) {
	var vectors []Vector
	for _, p := range points {
		vectors = append(vectors, f.encode(p))
	}
	f.Set(uint32(id), vectors...)
	if f.model[uint32(id)] = points; len(points) == 0 {
		delete(f.model, uint32(id))
	}
}

func (f *fixture) fill(from, to int) {
	for id := from; id < to; id++ {
		f.set(id, f.point())
	}
}

// change deletes a random document, or gives it one or two vectors.
func (f *fixture) change(ids int) {
	f.set(f.random.IntN(ids), [][]float64{f.point(), f.point()}[:f.random.IntN(3)]...)
}

func (f *fixture) filter(ids, oneIn int) Filter {
	if oneIn == 1 {
		return nil
	}
	s := idSet{}
	for range ids / oneIn {
		s[uint32(f.random.IntN(ids))] = true
	}
	return s
}

func (f *fixture) build() {
	if err := f.Build(f.t.Context()); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) knn(query []float64, k int, filter Filter, o Options) []Result {
	v := f.View()
	defer v.Close()
	got, err := v.KNN(f.t.Context(), f.encode(query), k, filter, o)
	if err != nil {
		f.t.Fatal(err)
	}
	return got
}

func (f *fixture) recall(oneIn int) float64 {
	const queries, k = 100, 10
	hits := 0
	for range queries {
		q, filter := f.point(), f.filter(len(f.model), oneIn)
		want := f.model.nearest(f.config.Metric, q, filter)
		for _, r := range f.knn(q, k, filter, Options{EFRuntime: 30, Policy: Graph}) {
			if r.Distance <= want[k-1].Distance {
				hits++
			}
		}
	}
	return float64(hits) / (queries * k)
}

func TestDistancesFollowTheirDefinitions(t *testing.T) {
	for _, typ := range []Type{BFloat16, Float16, Float32, Float64} {
		for _, metric := range []Metric{L2, IP, Cosine} {
			f := newFixture(t, Config{Type: typ, Metric: metric, Dim: 37})
			f.fill(1, 50)
			f.set(0, make([]float64, 37))
			q := f.point()
			got, want := f.knn(q, 100, nil, Options{}), f.model.nearest(metric, q, nil)
			tolerance := map[Type]float64{BFloat16: 1e-2, Float16: 1e-3, Float32: 1e-6, Float64: 1e-14}[typ]
			if !slices.EqualFunc(got, want, func(a, b Result) bool { return math.Abs(a.Distance-b.Distance) <= tolerance }) {
				t.Errorf("%s %s: got %v, want %v", typ, metric, got, want)
			}
		}
	}
}

// Readers search old views while documents change, the graph is repaired and slots are reused.
func TestViewsSeeTheirMoment(t *testing.T) {
	for _, algorithm := range []Algorithm{Flat, HNSW} {
		t.Run(algorithm.String(), func(t *testing.T) {
			const ids = 200
			f := newFixture(t, Config{Algorithm: algorithm, Dim: 6, M: 6, EFConstruction: 30})
			ctx, cancel := context.WithCancel(t.Context())
			var builder, readers sync.WaitGroup
			builder.Go(func() { f.Run(ctx) })
			defer builder.Wait()
			defer cancel()
			for round := range 48 {
				view, then, q := f.View(), maps.Clone(f.model), f.point()
				filter := f.filter(ids, []int{1, 2, 20}[round%3])
				check := func() {
					if err := checkView(ctx, view, f.encode(q), filter, then.nearest(L2, q, filter)); err != nil {
						t.Errorf("round %d: %v", round, err)
					}
				}
				changed := make(chan struct{})
				readers.Go(func() {
					defer view.Close()
					check()
					<-changed
					check()
				})
				for range 40 {
					f.change(ids)
				}
				if round%2 == 0 {
					f.build()
				}
				close(changed)
				if round%4 == 0 {
					readers.Wait()
				}
			}
			readers.Wait()
			if f.table.slots > 3*ids {
				t.Errorf("%d slots for %d vectors", f.table.slots, f.Stats().Vectors)
			}
		})
	}
}

func checkView(ctx context.Context, v *View, q Vector, filter Filter, want []Result) error {
	const k, radius = 7, 25
	within := slices.DeleteFunc(slices.Clone(want), func(r Result) bool { return r.Distance > radius })
	for _, o := range []Options{{Policy: BruteForce}, {Policy: Auto}, {Policy: Graph}} {
		nearest, err1 := v.KNN(ctx, q, k, filter, o)
		inRange, err2 := v.Range(ctx, q, radius, filter, o)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		exact := o.Policy == BruteForce || v.index.config.Algorithm == Flat
		if len(nearest) != min(k, len(want)) || exact && !(slices.Equal(nearest, want[:len(nearest)]) && slices.Equal(inRange, within)) {
			return fmt.Errorf("%+v: got %v and %v, want a prefix of %v", o, nearest, inRange, want)
		}
		for _, r := range slices.Concat(nearest, inRange) {
			if !slices.ContainsFunc(want, func(w Result) bool { return w.ID == r.ID && w.Distance <= r.Distance }) {
				return fmt.Errorf("%+v: %v is not in the view", o, r)
			}
		}
	}
	return nil
}

// Full chunks are scanned without their records, which must not reveal later changes.
func TestScanOfFullChunksSeesItsMoment(t *testing.T) {
	f := newFixture(t, Config{Dim: 3})
	f.fill(0, 3*maxChunkSlots)
	q := f.point()
	for _, change := range []func(){
		func() {},
		func() { f.set(5) },
		func() { f.set(9000, q) }, // fills the first chunk again
		func() { f.set(9000) },
	} {
		v, want := f.View(), f.model.nearest(L2, q, nil)
		change()
		if got, err := v.KNN(t.Context(), f.encode(q), math.MaxInt, nil, Options{}); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %d results, want %d; %v", len(got), len(want), err)
		}
		v.Close()
	}
}

func TestRecallSurvivesReplacement(t *testing.T) {
	const n = 1200
	f := newFixture(t, Config{Algorithm: HNSW, Dim: 16, M: 8, EFConstruction: 60})
	f.fill(0, n)
	f.build()
	fresh, allocated := f.recall(1), f.Stats().Allocated
	if filtered := f.recall(4); fresh < 0.9 || filtered < 0.9 {
		t.Fatalf("recall %.3f, and %.3f with a filter", fresh, filtered)
	}
	for id := 0; id < n/2; id += 20 {
		f.fill(id, id+20)
		f.build()
	}
	if got := f.recall(1); got < fresh-0.02 || f.Stats().Allocated > allocated*8/5 || f.table.slots > n*11/10 {
		t.Errorf("after replacing half: recall %.3f, was %.3f; %d slots", got, fresh, f.table.slots)
	}
	for id := n / 10; id < n; id++ {
		f.set(id)
	}
	f.build()
	if got := f.recall(1); got < fresh-0.02 || f.builder.size != n/10 {
		t.Errorf("after deleting most: recall %.3f, was %.3f; %d nodes", got, fresh, f.builder.size)
	}
	for id := range n {
		f.Delete(uint32(id))
	}
	if f.build(); f.Memory() != 0 || f.entry != noSlot {
		t.Errorf("after deleting all: %+v", f.Stats())
	}
}

// The oldest nodes have most of the links between clusters.
func TestClustersStayReachableWithoutTheOldestNodes(t *testing.T) {
	const n, dim = 3000, 48
	f := newFixture(t, Config{Algorithm: HNSW, Dim: dim, M: 6, EFConstruction: 24})
	centers := make([][]float64, 30)
	for i := range centers {
		centers[i] = f.point()
	}
	near := func(cluster int) []float64 {
		p, latent := slices.Clone(centers[cluster%len(centers)]), f.point()
		for i := range p {
			p[i] += latent[i%12] / 2
		}
		return p
	}
	for i := range n + n/2 {
		if f.set(i%n, near(i)); i%10 == 9 {
			f.build()
		}
	}
	lost := 0
	for i := range 600 {
		if got := f.knn(near(i), 1, nil, Options{}); int(got[0].ID)%len(centers) != i%len(centers) {
			lost++
		}
	}
	if lost > 25 {
		t.Errorf("%d of 600 queries ended in the wrong cluster", lost)
	}
}

func TestGraphSearchFindsPendingVectorsAndRanges(t *testing.T) {
	f := newFixture(t, Config{Algorithm: HNSW, Dim: 4, M: 8, EFConstruction: 40})
	f.fill(0, 1500)
	f.build()
	f.fill(1500, 1550)
	v := f.View()
	defer v.Close()
	for id := uint32(1500); id < 1550; id++ {
		q := f.model[id][0]
		if got := f.knn(q, 1, nil, Options{}); got[0].Distance != 0 {
			t.Errorf("pending vector %d: got %v", id, got)
		}
		want := slices.DeleteFunc(f.model.nearest(L2, q, nil), func(r Result) bool { return r.Distance > 8 })
		if got, err := v.Range(t.Context(), f.encode(q), 8, nil, Options{}); err != nil || len(got) < len(want)*9/10 || got[0] != want[0] {
			t.Errorf("range around %d: %d of %d results, %v", id, len(got), len(want), err)
		}
	}
}

func TestCopiesOfOneVectorGiveKResults(t *testing.T) {
	f := newFixture(t, Config{Algorithm: HNSW, Dim: 4, M: 4, EFConstruction: 20})
	p := f.point()
	for id := range 500 {
		f.set(id, p)
	}
	f.build()
	if got := f.knn(p, 400, nil, Options{Policy: Graph}); len(got) != 400 {
		t.Errorf("%d results", len(got))
	}
	if f.set(7, p); f.Stats().Pending != 0 {
		t.Error("setting the same vector again caused work")
	}
}

// expiring is a context that ends after some calls of Err.
type expiring struct {
	context.Context
	calls int
}

func (c *expiring) Err() error {
	if c.calls--; c.calls < 0 {
		return context.Canceled
	}
	return nil
}

func TestCanceledWorkStopsAndResumes(t *testing.T) {
	f := newFixture(t, Config{Algorithm: HNSW, Dim: 16, M: 8, EFConstruction: 60})
	interruptions := 0
	for range 2 {
		f.fill(0, 1000)
		f.fill(0, 10)
		for calls := 3; f.Build(&expiring{t.Context(), calls}) != nil; calls++ {
			interruptions++
		}
	}
	if recall := f.recall(1); interruptions < 10 || recall < 0.9 {
		t.Errorf("recall %.3f after %d interruptions", recall, interruptions)
	}
	v := f.View()
	defer v.Close()
	if got, err := v.KNN(&expiring{t.Context(), 1}, f.encode(f.point()), 5, nil, Options{Policy: BruteForce}); got != nil || !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, %v", got, err)
	}
	if len(processors) != 0 {
		t.Error("a processor was not released")
	}
}

func TestExtremeValues(t *testing.T) {
	f := newFixture(t, Config{Metric: IP, Dim: 2})
	f.set(1, []float64{3e38, -3e38})
	f.set(2, []float64{0, 0})
	if got := f.knn([]float64{3e38, 3e38}, 2, nil, Options{}); len(got) != 2 || math.IsNaN(got[0].Distance) || math.IsNaN(got[1].Distance) {
		t.Errorf("overflow: %v", got)
	}
	f = newFixture(t, Config{Type: Float64, Metric: Cosine, Dim: 2})
	f.set(1, []float64{1e308, 0})
	f.set(2, []float64{5e-324, 0})
	if got := f.knn([]float64{1, 0}, 2, nil, Options{}); !slices.Equal(got, []Result{{1, 0}, {2, 0}}) {
		t.Errorf("cosine of huge and tiny vectors: %v", got)
	}
}

func TestInvalidInputIsRefusedByName(t *testing.T) {
	second := func(_ any, err error) error { return err }
	c := Config{Dim: 1}
	f := newFixture(t, c)
	v, q := f.View(), f.encode([]float64{1})
	defer v.Close()
	for want, err := range map[string]error{
		"DIM must be between 1 and 32768": second(New(Config{Dim: MaxDim + 1})),
		"M must be between 2":             second(New(Config{Dim: 1, M: 1})),
		"EF_CONSTRUCTION":                 second(New(Config{Dim: 1, EFConstruction: -1})),
		"EPSILON":                         second(New(Config{Dim: 1, Epsilon: math.NaN()})),
		"`INT8` is not supported":         second(ParseType("INT8")),
		"blob size 3 (expected size 4)":   second(c.FromBlob([]byte("abc"))),
		"index's expected size (4).":      second(c.FromQuery(nil)),
		"length 2 (expected length 1)":    second(c.FromNumbers([]float64{1, 2})),
		"query: vector component 0":       second(c.FromQuery([]byte{0, 0, 0xc0, 0x7f})),
		"not a finite FLOAT32":            second(c.FromNumbers([]float64{1e39})),
		"not a finite FLOAT16":            second(Config{Type: Float16, Dim: 1}.FromNumbers([]float64{70000})),
		"negative radius":                 second(v.Range(t.Context(), q, -1, nil, Options{})),
		"EF_RUNTIME":                      second(v.KNN(t.Context(), q, 1, nil, Options{EFRuntime: MaxEFRuntime + 1})),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAllCopiesOfAVectorAreFound(t *testing.T) {
	const groups, copies = 2, 100
	f := newFixture(t, Config{Algorithm: HNSW, Type: Float32, Metric: L2, Dim: 8})
	points := [groups][]float64{f.point(), f.point()}
	for id := range groups * copies {
		f.set(id, points[id/copies])
	}
	f.fill(groups*copies, 1200)
	f.build()
	v := f.View()
	defer v.Close()
	for _, point := range points {
		want := f.model.nearest(L2, point, nil)[:copies]
		if got, err := v.Range(t.Context(), f.encode(point), 0.01, nil, Options{Policy: Graph}); !slices.Equal(got, want) {
			t.Errorf("the range has %d of %d copies: %v", len(got), copies, err)
		}
		if got, err := v.KNN(t.Context(), f.encode(point), copies, nil, Options{Policy: Graph}); !slices.Equal(got, want) {
			t.Errorf("the nearest are not the copies: %v, %v", got, err)
		}
	}
}

func TestAppendingInsertsOnlyTheNewVectors(t *testing.T) {
	f := newFixture(t, Config{Dim: 1})
	f.fill(1, 500) // so that a filter's documents are looked up
	var vectors []Vector
	var views []*View
	for _, x := range []float64{3, 2, 1} {
		vectors = append(vectors, f.encode([]float64{x}))
		f.Set(0, vectors...)
		views = append(views, f.View())
	}
	if f.deletions != 0 {
		t.Errorf("%d vectors were inserted again", f.deletions)
	}
	for _, replaced := range [][]Vector{vectors, vectors[:2]} {
		f.Set(0, replaced...)
		for i, want := range []float64{9, 4, 1} {
			got, err := views[i].KNN(t.Context(), f.encode([]float64{0}), 5, roaring.BitmapOf(0), Options{})
			if err != nil || len(got) != 1 || got[0].Distance != want {
				t.Errorf("view %d: %v, %v, want the distance %v", i, got, err, want)
			}
		}
	}
	if f.deletions != 3 {
		t.Errorf("%d vectors were replaced, want 3", f.deletions)
	}
}
