package scriptset

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

func TestTrim(t *testing.T) {
	var s Set
	for _, name := range []string{"pinned", "used", "old", "older", "newest"} {
		s.Put(sum(name), name)
	}
	s.Use(sum("used"))
	s.Use(sum("newest"))
	pinned := func(sha string) bool { return sha == sum("pinned") }
	if got := s.Trim(16, pinned); !slices.Equal(got, []string{sum("old"), sum("older")}) || s.Bytes() != 16 {
		t.Errorf("removed %q, %d bytes are left", got, s.Bytes())
	}
	s.Use(sum("newest"))
	if s.Trim(0, pinned); !slices.Equal(slices.Sorted(s.Sources()), []string{"newest", "pinned"}) {
		t.Errorf("kept %q", slices.Collect(s.Sources()))
	}
	if s.Clear(); s.Len() != 0 || s.Bytes() != 0 || s.Clears() != 1 || s.Has(sum("pinned")) {
		t.Errorf("after Clear: %d scripts, %d bytes", s.Len(), s.Bytes())
	}
}

func sum(source string) string { return Sum([]byte(source)) }

func TestSetEqualsModel(t *testing.T) {
	const sources = 1000
	var s Set
	var model []string // least recently used first
	rng := rand.New(rand.NewPCG(1, 1))
	for step := range 5 * sources {
		source := strconv.Itoa(rng.IntN(sources))
		at := slices.Index(model, source)
		if got, ok := s.Get(sum(source)); ok != (at >= 0) || ok && got != source || s.Has(source) {
			t.Fatalf("step %d: %s is %q, %v", step, source, got, ok)
		}
		if at >= 0 {
			model = slices.Delete(model, at, at+1)
		}
		if rng.IntN(3) == 0 {
			s.Delete(sum(source))
		} else {
			s.Put(sum(source), source)
			model = append(model, source)
		}
	}
	if !slices.Equal(slices.Collect(s.Sources()), model) || s.Len() != len(model) || s.table.last > sources {
		t.Errorf("%d scripts in %d entries differ from the model's %d", s.Len(), s.table.last, len(model))
	}
}
