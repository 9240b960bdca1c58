package index

import (
	"cmp"
	"iter"
	"slices"
)

// numbers are pairs of a number and a document, in order. A copy of the struct is a snapshot for a view.
type numbers struct{ sorted[entry] }

type entry struct {
	number float64
	id     uint32
}

// entryBytes is an entry with its share of the free room in a run.
const entryBytes = 24

func compareEntries(a, b entry) int {
	return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.id, b.id))
}

func (ns *numbers) place(e entry) position {
	return ns.seek(func(other entry) bool { return compareEntries(other, e) >= 0 })
}

func (ns *numbers) add(g *generations, e entry) { ns.insert(g, ns.place(e), e) }

// remove deletes an entry that is there.
func (ns *numbers) remove(g *generations, e entry) { ns.delete(g, ns.place(e)) }

// span is consecutive entries of a view.
type span struct {
	runs     []run[entry]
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
