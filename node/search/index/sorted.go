package index

import (
	"iter"
	"slices"
	"sort"
)

// sorted is an ordered sequence, which is divided into runs so that a change moves and copies little. A copy of the
// struct is a snapshot for a view.
type sorted[T any] struct {
	runs []run[T] // none is empty
	n    int
	born uint64
}

type run[T any] struct {
	entries []T
	born    uint64
}

const maxRun = 512

// position is the place before an entry. The end is the first place of a run beyond the last.
type position struct{ run, entry int }

// seek returns the place before the first entry that is reached. Every later entry must be reached too.
func (s *sorted[T]) seek(reached func(T) bool) position {
	r := sort.Search(len(s.runs), func(i int) bool { return reached(s.runs[i].entries[len(s.runs[i].entries)-1]) })
	if r == len(s.runs) {
		return position{run: r}
	}
	entries := s.runs[r].entries
	return position{r, sort.Search(len(entries), func(i int) bool { return reached(entries[i]) })}
}

// from yields the entries after a place.
func (s *sorted[T]) from(at position) iter.Seq[T] {
	return func(yield func(T) bool) {
		skipped := at.entry
		for _, r := range s.runs[at.run:] {
			for _, e := range r.entries[skipped:] {
				if !yield(e) {
					return
				}
			}
			skipped = 0
		}
	}
}

// own makes the list of runs and one of them writable.
func (s *sorted[T]) own(g *generations, i int) *run[T] {
	if g.shared(s.born) {
		s.runs, s.born = slices.Clone(s.runs), g.current
	}
	if i == len(s.runs) {
		s.runs = append(s.runs, run[T]{born: g.current})
	}
	r := &s.runs[i]
	if g.shared(r.born) {
		r.entries, r.born = slices.Clone(r.entries), g.current
	}
	return r
}

// insert adds an entry at the place that keeps the order.
func (s *sorted[T]) insert(g *generations, at position, e T) {
	if last := at.run - 1; at.run == len(s.runs) && last >= 0 && len(s.runs[last].entries) < maxRun {
		at = position{last, len(s.runs[last].entries)}
	}
	r := s.own(g, at.run)
	r.entries = slices.Insert(r.entries, at.entry, e)
	s.n++

	if len(r.entries) > maxRun {
		// Both halves are copied. A shared array would keep entries alive after their replacement.
		upper := run[T]{slices.Clone(r.entries[maxRun/2:]), g.current}
		r.entries = slices.Clone(r.entries[:maxRun/2])
		s.runs = slices.Insert(s.runs, at.run+1, upper)
	}
}

// replace overwrites the entry after a place with one that sorts the same.
func (s *sorted[T]) replace(g *generations, at position, e T) {
	s.own(g, at.run).entries[at.entry] = e
}

// delete removes the entry after a place.
func (s *sorted[T]) delete(g *generations, at position) {
	r := s.own(g, at.run)
	r.entries = slices.Delete(r.entries, at.entry, at.entry+1)
	s.n--

	if len(r.entries) == 0 {
		s.runs = slices.Delete(s.runs, at.run, at.run+1)
	} else if len(r.entries) < cap(r.entries)/4 {
		r.entries = slices.Clone(r.entries)
	}
}
