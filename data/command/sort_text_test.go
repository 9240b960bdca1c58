package command_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// SORT ALPHA is a stable sort by the weights, which end at a NUL unless the result is stored.
func TestAlphaSortEqualsStableSort(t *testing.T) {
	rng := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	for round := range 64 {
		by, store, desc := round&1 != 0, round&2 != 0, round&4 != 0
		start := strings.Repeat("user:", []int{0, 1, 3, 51}[rng.IntN(4)])
		word := func() string {
			b := []byte(start)
			for range rng.IntN(11) {
				b = append(b, "aaab12\x00\xff"[rng.IntN(8)])
			}
			return string(b)
		}

		s := newSubject(t, 1, testNow, 2)
		s.unmoved = true
		elements, weights := make([]string, 1+rng.IntN(300)), map[string]string{}
		for i := range elements {
			e := word()
			elements[i], weights[e] = e, e
			if by {
				weights[e] = word()
				s.do(raw("SET", "w"+e, weights[e]))
			}
		}
		s.do(raw(append([]string{"RPUSH", "list"}, elements...)...))

		slices.SortStableFunc(elements, func(a, b string) int {
			a, b = weights[a], weights[b]
			if !store {
				a, _, _ = strings.Cut(a, "\x00")
				b, _, _ = strings.Cut(b, "\x00")
			}
			if desc {
				a, b = b, a
			}
			return strings.Compare(a, b)
		})
		count := 1 + rng.IntN(len(elements))
		var want resp.Writer
		want.BulkStrings(elements[:count])

		request := []string{"SORT", "list", "ALPHA", "LIMIT", "0", fmt.Sprint(count)}
		if by {
			request = append(request, "BY", "w*")
		}
		if desc {
			request = append(request, "DESC")
		}
		if store {
			s.do(raw(append(request, "STORE", "sorted")...))
			request = []string{"LRANGE", "sorted", "0", "-1"}
		}
		if got, _ := s.do(raw(request...)); string(got) != string(want.B) {
			t.Fatalf("round %d: %q\ngot  %q\nwant %q", round, request, got, want.B)
		}
	}
}
