package keyspace

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// Results that are built in bulk have the members and the encoding of those built one member at a time.
func TestBulkResultsEqualIncrementalOnes(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for round := range 2000 {
		ks := New(Config{
			SetMaxIntsetEntries: 1 + rng.IntN(40), SetMaxListpackEntries: 1 + rng.IntN(40), SetMaxListpackValue: 2 + rng.IntN(2),
			ZSetMaxListpackEntries: 1 + rng.IntN(40), ZSetMaxListpackValue: 2 + rng.IntN(2),
		})
		a, b, z := ks.NewSet(), ks.NewSet(), ks.NewZSet()
		for _, s := range []*Set{a, b} {
			words := rng.IntN(3) * 7
			for range rng.IntN(70) {
				n, format := rng.IntN(50), "%d"
				if n < words {
					format = "m%d"
				} else if round%2 == 0 {
					n = (n - 25) * 1500 // some need four bytes
				}
				s.Add(fmt.Appendf(nil, format, n))
				z.Set(fmt.Appendf(nil, format, n), float64(rng.IntN(9)))
			}
		}
		union, difference, common := ks.NewSet(), ks.NewSet(), ks.NewSet()
		for m := range a.Each {
			if union.Add(m); !b.Contains(m) {
				difference.Add(m)
			} else {
				common.Add(m)
			}
		}
		for m := range b.Each {
			union.Add(m)
		}
		if a.Encoding() == "intset" && b.Encoding() == "intset" {
			if got, want := describeSet(ks.Intersection([]*Set{a, b, a})), describeSet(common); got != want {
				t.Fatalf("round %d, intersection:\ngot  %s\nwant %s", round, got, want)
			}
		}
		var scored []Scored
		for m, score := range z.Each {
			scored = append(scored, Scored{m, score})
		}
		for name, pair := range map[string][2]string{
			"union":      {describeSet(ks.Union([]*Set{a, nil, b})), describeSet(union)},
			"difference": {describeSet(ks.Difference([]*Set{a, b})), describeSet(difference)},
			"sorted set": {describeZSet(ks.NewZSetOf(scored)), describeZSet(z)},
		} {
			if pair[0] != pair[1] {
				t.Fatalf("round %d, %s:\ngot  %s\nwant %s", round, name, pair[0], pair[1])
			}
		}
	}
}

func describeSet(s *Set) string {
	var members []string
	for m := range s.Each {
		members = append(members, fmt.Sprint(string(m), s.Contains(m)))
	}
	if s.Encoding() == "hashtable" {
		slices.Sort(members)
	}
	return fmt.Sprint(s.Encoding(), s.Len(), members)
}

func describeZSet(z *ZSet) string {
	var members []string
	for m := range z.Each {
		members = append(members, string(m), fmt.Sprint(z.Rank(m)))
	}
	return fmt.Sprint(z.Encoding(), z.Len(), members)
}
