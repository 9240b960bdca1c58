package spool

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestSorterEqualsAStableSort(t *testing.T) {
	// Runs of single pairs, more runs than are merged at once, a few runs, and one.
	for _, memory := range []int{1, 300, 20_000, 1 << 20} {
		path, rng := t.TempDir(), rand.New(rand.NewPCG(1, 0))
		s := NewDir(t.Context(), path, 1024).NewSorter(memory)
		var want [][2]string
		for i := range 2000 {
			key := fmt.Sprint(rng.IntN(500))[1:] // some are empty
			value := strings.Repeat(fmt.Sprint(i, " "), rng.IntN(3)+200*(rng.IntN(100)/99))
			want = append(want, [2]string{key, value})
			if err := s.Add([]byte(key), []byte(value)); err != nil {
				t.Fatal(err)
			}
			if held := len(s.content) + pairMemory*len(s.pairs); held > memory {
				t.Fatalf("it holds %d bytes, and may hold %d", held, memory)
			}
		}
		slices.SortStableFunc(want, func(a, b [2]string) int { return strings.Compare(a[0], b[0]) })

		for range 2 {
			var got [][2]string
			err := s.Each(func(key, value []byte) error {
				got = append(got, [2]string{string(key), string(value)})
				return nil
			})
			if err != nil || !slices.Equal(got, want) {
				t.Fatalf("with %d bytes: %d of %d pairs, or in another order: %v", memory, len(got), len(want), err)
			}
		}
		if runs := len(s.ends) - 1; runs > fanIn {
			t.Errorf("with %d bytes: %d runs were merged at once", memory, runs)
		}

		s.Close()
		if files, _ := os.ReadDir(path); len(files) > 0 {
			t.Errorf("with %d bytes: %d files are left", memory, len(files))
		}
	}
}
