package command

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// A window of a sort is that of the whole one, equal ones in their order.
func TestSortWindow(t *testing.T) {
	byScore := func(a, b sortee) int { return int(a.score - b.score) }
	rng := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		all := make([]sortee, rng.IntN(500))
		scores := 1 + rng.IntN(200)
		for i := range all {
			all[i] = sortee{element: []byte{byte(i >> 8), byte(i)}, score: float64(rng.IntN(scores))}
		}
		if rng.IntN(4) == 0 { // each is among the best when it comes
			slices.SortFunc(all, func(a, b sortee) int { return byScore(b, a) })
		}
		want := slices.Clone(all)
		slices.SortStableFunc(want, byScore)
		end := rng.IntN(len(all) + 1)
		start := 0
		if rng.IntN(2) == 0 {
			start = rng.IntN(end + 1)
		}
		got := sortWindow(all, start, end, byScore)
		if !slices.EqualFunc(got, want[start:end], func(a, b sortee) bool { return string(a.element) == string(b.element) }) {
			t.Fatalf("%d to %d of %d differ", start, end, len(want))
		}
	}
}
