package index

import (
	"cmp"
	"iter"
	"slices"
	"sort"
)

// numbers are pairs of a number and a document, in order. A copy of the struct is a snapshot for a view.
type numbers struct {
	runs []run // none is empty
	n    int
	born uint64
}

type run struct {
	entries []entry
	born    uint64
}

type entry struct {
	number float64
	id     uint32
}

const (
	maxRun = 512
	// entryBytes is an entry with its share of the free room in a run.
	entryBytes = 24
)

func compareEntries(a, b entry) int {
	return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.id, b.id))
}

// position is the place before an entry. The end is the first place of a run beyond the last.
type position struct{ run, entry int }

// seek returns the place before the first entry that is reached. Every later entry must be reached too.
func (ns *numbers) seek(reached func(entry) bool) position {
	r := sort.Search(len(ns.runs), func(i int) bool { return reached(ns.runs[i].entries[len(ns.runs[i].entries)-1]) })
	if r == len(ns.runs) {
		return position{run: r}
	}
	entries := ns.runs[r].entries
	return position{r, sort.Search(len(entries), func(i int) bool { return reached(entries[i]) })}
}

// own makes the list of runs and one of them writable.
func (ns *numbers) own(g *generations, i int) *run {
	if g.shared(ns.born) {
		ns.runs, ns.born = slices.Clone(ns.runs), g.current
	}
	if i == len(ns.runs) {
		ns.runs = append(ns.runs, run{born: g.current})
	}
	r := &ns.runs[i]
	if g.shared(r.born) {
		r.entries, r.born = slices.Clone(r.entries), g.current
	}
	return r
}

func (ns *numbers) add(g *generations, e entry) {
	at := ns.seek(func(other entry) bool { return compareEntries(other, e) >= 0 })
	if last := at.run - 1; at.run == len(ns.runs) && last >= 0 && len(ns.runs[last].entries) < maxRun {
		at = position{last, len(ns.runs[last].entries)}
	}
	r := ns.own(g, at.run)
	r.entries = slices.Insert(r.entries, at.entry, e)
	ns.n++
	if len(r.entries) > maxRun {
		upper := run{slices.Clone(r.entries[maxRun/2:]), g.current}
		r.entries = slices.Clone(r.entries[:maxRun/2])
		ns.runs = slices.Insert(ns.runs, at.run+1, upper)
	}
}

// remove deletes an entry that is there.
func (ns *numbers) remove(g *generations, e entry) {
	at := ns.seek(func(other entry) bool { return compareEntries(other, e) >= 0 })
	r := ns.own(g, at.run)
	r.entries = slices.Delete(r.entries, at.entry, at.entry+1)
	ns.n--
	if len(r.entries) == 0 {
		ns.runs = slices.Delete(ns.runs, at.run, at.run+1)
	} else if len(r.entries) < cap(r.entries)/4 {
		r.entries = slices.Clone(r.entries)
	}
}

// span is consecutive entries of a view.
type span struct {
	runs     []run
	from, to position
}

// between returns the entries from low to high, both included.
func (ns *numbers) between(low, high float64) span {
	if low > high {
		return span{}
	}
	return span{ns.runs, ns.seek(func(e entry) bool { return e.number >= low }), ns.seek(func(e entry) bool { return e.number > high })}
}

func (s span) len() int {
	n := s.to.entry - s.from.entry
	for _, r := range s.runs[s.from.run:s.to.run] {
		n += len(r.entries)
	}
	return n
}

// part returns the span's entries in run i.
func (s span) part(i int) []entry {
	if i == len(s.runs) {
		return nil
	}
	entries := s.runs[i].entries
	if i == s.to.run {
		entries = entries[:s.to.entry]
	}
	if i == s.from.run {
		entries = entries[s.from.entry:]
	}
	return entries
}

// all yields the entries in ascending or descending order.
func (s span) all(descending bool) iter.Seq[entry] {
	return func(yield func(entry) bool) {
		for step := range s.to.run - s.from.run + 1 {
			if !descending {
				for _, e := range s.part(s.from.run + step) {
					if !yield(e) {
						return
					}
				}
				continue
			}
			for _, e := range slices.Backward(s.part(s.to.run - step)) {
				if !yield(e) {
					return
				}
			}
		}
	}
}
