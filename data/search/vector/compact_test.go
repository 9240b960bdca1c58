package vector

import (
	"context"
	"maps"
	"slices"
	"testing"
)

// meddling is a context that calls a function whenever long work checks it.
type meddling struct {
	context.Context
	meddle func()
}

func (c meddling) Err() error {
	c.meddle()
	return c.Context.Err()
}

func TestMemoryComesBackAfterDeletions(t *testing.T) {
	for _, algorithm := range []Algorithm{Flat, HNSW} {
		const n = 5000
		f := newFixture(t, Config{Algorithm: algorithm, Dim: 6, M: 6, EFConstruction: 20})
		f.fill(0, n)
		f.build()
		before := f.Stats().Allocated
		for _, id := range f.random.Perm(n)[n/10:] {
			f.set(id)
		}
		f.build()
		if got, recall := f.Stats().Allocated, f.recall(1); got > before/4 || recall < 0.95 {
			t.Errorf("%s: %d of %d bytes are left, recall %.3f", algorithm, got, before, recall)
		}
	}
}

func TestCompactionKeepsChangesAndViews(t *testing.T) {
	for _, algorithm := range []Algorithm{Flat, HNSW} {
		const ids = 600
		f := newFixture(t, Config{Algorithm: algorithm, Dim: 6, M: 6, EFConstruction: 20})
		change := func() {
			for range 50 {
				f.change(ids)
			}
		}
		compact := func(ctx context.Context) {
			f.builder.start(ctx)
			defer f.builder.stop()
			f.builder.compact()
		}
		f.fill(0, ids)
		for round := range 24 {
			f.build()
			old, then := f.View(), maps.Clone(f.model)
			change() // leaves pending vectors, and deleted ones in the graph
			q, filter := f.point(), f.filter(ids, []int{1, 2, 20}[round%3])
			want := f.knn(q, 10, nil, Options{Policy: Graph})
			if compact(&expiring{t.Context(), round}); !slices.Equal(f.knn(q, 10, nil, Options{Policy: Graph}), want) {
				t.Fatalf("%s, round %d: compaction changed the results", algorithm, round)
			}
			compact(meddling{t.Context(), change})
			for v, m := range map[*View]model{old: then, f.View(): f.model} {
				all, err := v.KNN(t.Context(), f.encode(q), ids, nil, Options{Policy: BruteForce})
				if err == nil {
					err = checkView(t.Context(), v, f.encode(q), filter, m.nearest(L2, q, filter))
				}
				if v.Close(); err != nil || !slices.Equal(all, m.nearest(L2, q, nil)) {
					t.Fatalf("%s, round %d: %d results for %d documents; %v", algorithm, round, len(all), len(m), err)
				}
			}
		}
		for id := range ids {
			f.set(id)
		}
		if f.build(); f.Memory() != 0 || f.builder.size != 0 {
			t.Errorf("%s: %d nodes and %+v after deleting all", algorithm, f.builder.size, f.Stats())
		}
	}
}
