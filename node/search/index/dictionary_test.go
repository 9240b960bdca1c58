package index

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/data/search/text"
)

// A snapshot keeps its terms and their inflections, in order, while the dictionary grows and shrinks.
func TestSnapshotOfADictionaryIsUnchangedByWrites(t *testing.T) {
	var g generations
	d, numbers := newDictionary(text.English), map[string]uint32{}
	rng := rand.New(rand.NewPCG(1, 0))

	for round := range 10 {
		g.current++
		g.views++
		view, want := d.terms, slices.Sorted(maps.Keys(numbers))

		for range 3000 {
			term := fmt.Sprintf("w%dalking", rng.IntN(3000))
			number, known := numbers[term]
			if round%3 < 2 {
				numbers[term] = d.add(&g, term, 1)
			} else if known {
				d.remove(&g, []uint32{number}, 1)
				delete(numbers, term)
			}
		}

		var got []string
		for p := range view.postings.from(position{}) {
			if !p.docs.empty() && view.find(p.term) == p && view.find(p.term+"x") == nil {
				got = append(got, p.term)
			}
		}
		var inflected []string
		for in := range view.inflections.from(position{}) {
			inflected = append(inflected, in.term)
		}
		slices.Sort(inflected)
		if !slices.Equal(got, want) || !slices.Equal(inflected, want) {
			t.Fatalf("round %d: the view has %d terms and %d inflections, want %d", round, len(got), len(inflected), len(want))
		}
		g.views--
	}
}
