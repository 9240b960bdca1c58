package index

import (
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/heapmove"
)

// Defragment follows keyspace.Keyspace.Defragmented for a key that is indexed as it is now, and continues the walk
// over its document. While a view is open, searches read documents without the lock, so those stay in place.
func (x *Index) Defragment(m *heapmove.Mover, key string, old, moved keyspace.Object) {
	d := x.byKey.get(key)
	if d == nil || d.object != old {
		return
	}
	d.object = moved
	for r := d.readings; r != nil; r = r.next { // a former version would keep the former memory
		r.scope = x.fields[r.field].Path.Scope(moved.(*keyspace.JSON).Root()).Version()
	}
	if x.Viewed() {
		return
	}
	before := m.Moved()
	d = heapmove.Struct(m, d)
	if d.Key = heapmove.String(m, d.Key); m.Moved() > before {
		x.docs.set(&x.generations, d.id, d)
		x.byKey.set(d.Key, d)
	}
	d.values = heapmove.Traced(m, d.values)
	for i, f := range x.fields {
		v := &d.values[i]
		if v.terms, v.rare = heapmove.Plain(m, v.terms), heapmove.Struct(m, v.rare); v.rare != nil {
			v.rare.numbers, v.rare.sortKey = heapmove.Plain(m, v.rare.numbers), heapmove.String(m, v.rare.sortKey)
		}
		if f.dictionary != nil {
			f.dictionary.defragment(&x.generations, m, v.terms, d.id)
		}
	}
}

// maxVisitedTerms bounds the time that defragmentation spends on one field of a document.
const maxVisitedTerms = 2048

// defragment visits those of a document's rare terms of which it is the first document.
func (d *dictionary) defragment(g *generations, m *heapmove.Mover, numbers []uint32, id uint32) {
	numbers = numbers[:min(len(numbers), maxVisitedTerms)]
	m.Spend(len(numbers))
	for p := range d.frequencies(numbers) {
		if len(p.docs.few) == 0 || p.docs.few[0] != id {
			continue
		}
		p.docs.few = heapmove.Plain(m, p.docs.few)
		before := m.Moved()
		p = heapmove.Struct(m, p)
		if p.term = heapmove.String(m, p.term); m.Moved() == before {
			continue
		}
		d.byNumber[p.number] = p
		d.postings.replace(g, d.placeOfTerm(p.term), p)
		d.numbers.set(p.term, p.number)
		if in, ok := d.inflectionOf(p.term); ok {
			d.inflections.replace(g, d.placeOfInflection(in), in)
		}
	}
}
