package command

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSortByPrefixEqualsStableSort(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	scores := []float64{math.NaN(), math.Inf(-1), -1, math.Copysign(0, -1), 0, 5e-324, 1, math.Nextafter(1, 2), math.Inf(1)}
	start := "" // of all words of a round
	word := func() []byte {
		if rng.IntN(20) == 0 {
			return nil
		}
		b := []byte(start)
		for range rng.IntN(12) {
			b = append(b, "aaaaaa\x00\xff"[rng.IntN(8)])
		}
		return b
	}
	for round := range 800 {
		start = "a:common:start"[:rng.IntN(3)*7]
		optional := [][]byte{nil, []byte("key")}
		s := sorting{alpha: round&1 != 0, desc: round&2 != 0, by: optional[round>>2&1]}
		got := make([]sortee, rng.IntN(200))
		for i := range got {
			got[i] = sortee{at: i, element: word(), weight: word(), score: scores[rng.IntN(len(scores))] * float64(1+rng.IntN(9))}
		}
		want := slices.Clone(got)
		slices.SortStableFunc(want, s.compare)
		s.common = commonStart(got)
		sortByPrefix(got, s.prefix, s.compare)
		if !slices.EqualFunc(got, want, func(a, b sortee) bool { return a.at == b.at }) {
			t.Fatalf("round %d: the order differs for %+v", round, s)
		}
	}
}
