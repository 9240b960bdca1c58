package command

import (
	"math/rand/v2"
	"testing"
)

func TestLCSTableEqualsTheRecurrence(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		a, b, letters := make([]byte, rng.IntN(200)), make([]byte, rng.IntN(200)), 1<<rng.IntN(9)
		for _, s := range [][]byte{a, b} {
			for i := range s {
				s[i] = byte(rng.IntN(letters))
			}
		}
		table := newLCSTable(a, b)
		for i := range len(a) + 1 {
			for j := range len(b) + 1 {
				want := 0
				switch {
				case i == 0 || j == 0:
				case a[i-1] == b[j-1]:
					want = table.at(i-1, j-1) + 1
				default:
					want = max(table.at(i-1, j), table.at(i, j-1))
				}
				if got := table.at(i, j); got != want {
					t.Fatalf("%q and %q: got %d, want %d", a[:i], b[:j], got, want)
				}
			}
		}
	}
}
