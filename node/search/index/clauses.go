package index

import (
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redoubtdb/redoubt/data/search/excerpt"
	"github.com/redoubtdb/redoubt/data/search/schema"
)

// While a query is evaluated, its terms are recorded as leaves. Scores, proximity and highlighting are computed from
// them and from the terms of one document.

// A leaf is one term of a query, in all fields that it is searched in. As in Redis, a word has up to three: itself, its
// stem, and all inflections of that stem together. A pattern has one for each term that it matches.
type leaf struct {
	name    Term
	sources []source // none: a condition without terms, such as a range
	guard   *guard
	weight  float64 // in the query
	idf     float64

	frequency float64 // in the document that is being scored
}

// A source is a term in one field.
type source struct {
	*posting
	weight float64 // of each occurrence
	tag    bool    // it counts once in a document
}

// A guard holds the documents that match an alternative of the query. Its leaves count only in those.
type guard struct {
	docs   *roaring.Bitmap // nil: all
	parent *guard
}

func (g *guard) admits(id uint32) bool {
	for ; g != nil; g = g.parent {
		if g.docs != nil && !g.docs.Contains(id) {
			return false
		}
	}
	return true
}

// A clause is a node of the query, with the leaves from first up to end.
type clause struct {
	first, end   int
	intersection bool
	children     []clause // nil: it is the union of its leaves
}

// A scope is what a node of the query inherits.
type scope struct {
	among       *roaring.Bitmap // the node's result need be right only for these documents; nil: for all
	weight      float64
	recorded    bool // the node gets leaves
	alternative bool // a document can match the query without matching the node
	guard       *guard
}

// leaves are those of one query.
type leaves struct {
	all       []leaf
	constants []int        // those without sources
	fields    []*leafField // in the schema's order
	guarded   uint64       // bytes in guards
}

// A leafField finds the leaves of a field's terms.
type leafField struct {
	*fieldView
	uses  map[uint32][]use // by term
	maybe [4]uint64        // the low bytes of those terms, which rule out most others
}

type use struct {
	leaf   int
	weight float64
}

func (f *leafField) usesOf(term uint32) []use {
	if f.maybe[term>>6&3]&(1<<(term&63)) == 0 {
		return nil
	}
	return f.uses[term]
}

func (ls *leaves) add(name Term, s scope) int {
	ls.all = append(ls.all, leaf{name: name, guard: s.guard, weight: s.weight})
	return len(ls.all) - 1
}

func (ls *leaves) findField(number int) (at int, found bool) {
	return slices.BinarySearchFunc(ls.fields, number, func(f *leafField, number int) int { return f.Number - number })
}

func (ls *leaves) addSource(leaf int, f *fieldView, p *posting, weight float64) {
	at, found := ls.findField(f.Number)
	if !found {
		ls.fields = slices.Insert(ls.fields, at, &leafField{fieldView: f, uses: map[uint32][]use{}})
	}
	in := ls.fields[at]
	in.uses[p.number] = append(in.uses[p.number], use{leaf, weight})
	in.maybe[p.number>>6&3] |= 1 << (p.number & 63)
	ls.all[leaf].sources = append(ls.all[leaf].sources, source{p, weight, f.Type == schema.Tag})
}

// maxGuardedBytes bounds the sets that one query keeps for its alternatives.
const maxGuardedBytes = 256 << 20

// guarded evaluates a node whose leaves count only in the documents that match all of it.
func (m *Matches) guarded(s scope, eval func(scope) *roaring.Bitmap) *roaring.Bitmap {
	if !s.alternative {
		return eval(s)
	}
	s.guard, s.alternative = &guard{parent: s.guard}, false
	before := len(m.leaves.all)
	docs := eval(s)
	if docs != nil && len(m.leaves.all) > before {
		s.guard.docs = docs
		if m.leaves.guarded += docs.GetSizeInBytes(); m.leaves.guarded > maxGuardedBytes {
			m.runner.Fail(schema.Replyf("ERR ranking the alternatives of a query may take %d bytes; use fewer", maxGuardedBytes))
		}
	}
	return docs
}

// constant records a condition that adds the same to the score of all its documents, and returns those.
func (m *Matches) constant(s scope, docs *roaring.Bitmap) *roaring.Bitmap {
	if !s.recorded {
		return docs
	}
	return m.guarded(s, func(s scope) *roaring.Bitmap {
		m.leaves.constants = append(m.leaves.constants, m.leaves.add(Term{}, s))
		return docs
	})
}

// MatchedWords returns the words that the query matches in the value of a document's TEXT field. It needs Criteria.Scored.
func (m *Matches) MatchedWords(d *Doc, field *schema.Field, value string) (matches []excerpt.Match) {
	at, searched := m.leaves.findField(field.Number)
	if !searched {
		return nil
	}
	f, position := m.leaves.fields[at], 0
	for span, word := range m.view.Schema().Separators.Spans(value) {
		if !m.runner.Spend(lookupWork) {
			return nil
		}
		p := f.terms.find(word)
		if p == nil { // a stop word
			continue
		}
		position++
		for _, u := range f.usesOf(p.number) {
			if l := &m.leaves.all[u.leaf]; m.runner.Spend(1) && l.guard.admits(d.id) {
				matches = append(matches, excerpt.Match{Span: span, Position: position, Term: u.leaf, Weight: l.idf})
				break
			}
		}
	}
	return matches
}
