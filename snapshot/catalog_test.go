package snapshot

import (
	"slices"
	"testing"
)

func TestCatalogFollowsChanges(t *testing.T) {
	t.Parallel()
	w := gcWorld(t)
	c := w.repo.Catalog()
	readable := func(want ...string) []Summary {
		t.Helper()
		all, err := c.List(w.ctx)
		var got []string
		for _, s := range all {
			if s.Err == nil {
				got = append(got, s.Name)
			}
		}
		if slices.Sort(got); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%v, %v; want %v", got, err, want)
		}
		return all
	}
	if first, again := readable("one", "two"), readable("one", "two"); first[0].Manifest != again[0].Manifest {
		t.Error("an unchanged manifest was read again")
	}
	w.change(manifestKey("two"), flip(0))
	readable("one")
	w.change(manifestKey("two"), flip(0))
	readable("one", "two")
	w.create("three")
	readable("one", "three", "two")
	w.delete(manifestKey("one"), manifestKey("two"), manifestKey("three"))
	readable()
}
