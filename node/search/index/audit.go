package index

import (
	"slices"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// Audit reports whether the index has what Update would derive from a key that its schema covers. It changes nothing, and
// also returns the number of bytes that it has read. It compares neither vectors nor the statistics for scores.
func (x *Index) Audit(ref keyspace.Ref) (consistent bool, bytes int) {
	d := x.byKey.get(string(ref.Key()))
	if !hasType(x.schema, ref) {
		return d == nil, 0
	}
	passes, bytes, _ := passesFilter(x.schema, ref)
	if !passes {
		return d == nil, bytes
	}
	read, err := extract(x.schema, ref.Object(), nil)
	if bytes += read.bytes; err != nil || d == nil {
		return err != nil && d == nil, bytes
	}
	consistent = d.id < x.nextID && x.docs.get(d.id) == d && x.live.has(d.id) && d.expires == max(ref.LivesUntil(), 0) && x.deadlines.hasDeadline(d.expires, d.id)
	for i, f := range x.fields {
		consistent = consistent && f.holds(x, d.id, &d.values[i], &read.inputs[i])
	}
	return consistent, bytes
}

// holds reports whether a document's value is that of an input, and searches of the field lead to it.
func (f *field) holds(x *Index, id uint32, v *value, in *input) bool {
	want, _ := f.valueOf(in, absent)
	switch {
	case v.bits != want.bits, v.expires() != want.expires(), !f.deadlines.hasDeadline(v.expires(), id),
		f.IndexMissing && f.missing.has(id) == in.present, want.rare != nil && (v.rare == nil || v.rare.sortKey != want.rare.sortKey):
		return false
	case f.vectors != nil:
		return true
	case f.dictionary != nil:
		found := true
		terms := f.termsOf(x, in.strings, 0, func(term string) uint32 {
			p := f.dictionary.find(term)
			if found = found && p != nil && p.docs.has(id); !found {
				return gap
			}
			return p.number
		})
		return found && slices.Equal(terms, v.terms)
	}
	for i := 0; i < len(in.numbers); i += f.stride() {
		if !f.ordered.has(entry{in.numbers[i], id}) {
			return false
		}
	}
	return slices.Equal(v.numbers(new([1]float64)), in.numbers)
}

func (s *docSet) has(id uint32) bool {
	if s.many != nil {
		return s.many.Contains(id)
	}
	return slices.Contains(s.few, id)
}

func (ns *numbers) has(e entry) bool {
	at := ns.place(e)
	return at.run < len(ns.runs) && ns.runs[at.run].entries[at.entry] == e
}

func (ns *numbers) hasDeadline(at int64, id uint32) bool {
	return at == 0 || ns.has(entry{float64(at), id})
}
