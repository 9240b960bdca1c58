package index

import (
	"cmp"
	"slices"
	"strings"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redoubtdb/redoubt/data/search/query"
	"github.com/redoubtdb/redoubt/data/search/schema"
)

// MaxExpansions bounds the terms that the patterns of one query may match. Beyond it the query fails.
const MaxExpansions = 100_000

// lookupWork is that of finding a term in a dictionary.
const lookupWork = 40

// expand calls fn with the postings of the terms that a pattern selects.
func (m *Matches) expand(f *fieldView, p query.Pattern, fn func(*posting)) {
	if !m.runner.Spend(lookupWork) {
		return
	}
	if p.Form == query.Exact {
		if p.Text == "" && !f.IndexEmpty {
			m.runner.Fail(schema.Replyf("Use `INDEXEMPTY` in field creation in order to index and query for empty strings"))
		} else if found := f.terms.find(p.Text); found != nil {
			fn(found)
		}
		return
	}
	lead, work := p.Lead(), visitWork
	if p.Form == query.Fuzzy {
		work <<= 2 * p.Distance
	}
	for found := range f.terms.postings.from(f.terms.placeOfTerm(lead)) {
		if !strings.HasPrefix(found.term, lead) || !m.runner.Spend(work+len(found.term)/bytesPerWork) {
			return
		}
		if !p.Matches(found.term) {
			continue
		}
		m.expansions++
		if m.expansions > MaxExpansions {
			m.runner.Fail(schema.Replyf("ERR the patterns of a query may match %d terms; use a longer pattern", MaxExpansions))
			return
		}
		fn(found)
	}
}

// inflect calls fn with the postings of the terms that have a stem and differ from it.
func (m *Matches) inflect(f *fieldView, stem string, fn func(*posting)) {
	for in := range f.terms.inflections.from(f.terms.placeOfInflection(inflection{stem: stem})) {
		if in.stem != stem {
			return
		}
		m.expand(f, query.Pattern{Text: in.term}, fn)
	}
}

// textFields returns the fields that a word is searched in.
func (m *Matches) textFields(names []string) (fields []*fieldView) {
	only := m.criteria.InFields
	if len(names) == 0 {
		names, only = only, nil
	}
	m.runner.Spend(len(m.view.fields) + len(names)*(1+len(only)/16))
	for _, name := range names {
		if f := m.field(name, schema.Text); f != nil && !slices.Contains(fields, f) && (len(only) == 0 || slices.Contains(only, name)) {
			fields = append(fields, f)
		}
	}
	for i := range m.view.fields {
		if f := &m.view.fields[i]; len(names) == 0 && f.Type == schema.Text && !f.NoIndex {
			fields = append(fields, f)
		}
	}
	return fields
}

// Ignores reports whether a word of the query is left out as a stop word.
func (c *Criteria) Ignores(s *schema.Schema, word string) bool {
	return !c.KeepStopWords && s.IsStopWord(word)
}

func (m *Matches) term(n query.Term, s scope) *roaring.Bitmap {
	fields := m.textFields(n.Fields)
	if n.Form == query.Exact && m.criteria.Ignores(m.view.Schema(), n.Text) {
		return nil
	}
	if (n.Form == query.Suffix || n.Form == query.Infix) && len(fields) > 0 {
		if fields = slices.DeleteFunc(fields, func(f *fieldView) bool { return f.NoSuffixes }); len(fields) == 0 {
			m.runner.Fail(schema.Reply("Field does not support suffix search"))
		}
	}
	return m.word(fields, n.Pattern, n.Form == query.Exact && !m.criteria.Verbatim, s)
}

// word returns the documents that have a match of a pattern in any of fields.
func (m *Matches) word(fields []*fieldView, p query.Pattern, stemmed bool, s scope) *roaring.Bitmap {
	stem := p.Text
	if stemmed && m.runner.Spend(lookupWork) {
		stem = cmp.Or(m.criteria.Language, m.view.Schema().Language).Stem(p.Text)
	}
	var inAny union
	var matched []matchedTerm
	checksum := fieldsChecksum(fields...)
	for _, f := range fields {
		u := unionAmong(s.among)
		literal := func(found *posting) {
			u.addSet(m.runner, &found.docs)
			matched = append(matched, matchedTerm{Term{checksum, found.term, false}, f, found, f.Weight})
		}
		if m.expand(f, p, literal); stemmed && !f.NoStem {
			if stem != p.Text && stem != "" {
				m.expand(f, query.Pattern{Text: stem}, literal)
			}
			m.inflect(f, stem, func(found *posting) {
				if found.term != p.Text {
					u.addSet(m.runner, &found.docs)
				}
				matched = append(matched, matchedTerm{Term{checksum, stem, true}, f, found, f.inflectionWeight()})
			})
		}
		inAny.add(m.runner, m.subtract(u.all(), m.lapsed(f)))
	}
	if s.recorded && m.runner.Spend(visitWork*len(matched)) {
		m.record(matched, s)
	}
	return inAny.all()
}

// A matchedTerm is a term of a field that a word of the query stands for.
type matchedTerm struct {
	name    Term
	field   *fieldView
	posting *posting
	weight  float64
}

// record adds the leaves of a word. They are sorted, so that their order does not depend on which terms a shard has.
func (m *Matches) record(matched []matchedTerm, s scope) {
	slices.SortFunc(matched, func(a, b matchedTerm) int {
		switch {
		case a.name.Inflections == b.name.Inflections:
			return strings.Compare(a.name.Text, b.name.Text)
		case a.name.Inflections:
			return 1
		}
		return -1
	})
	leaf := 0
	for i, t := range matched {
		if i == 0 || t.name != matched[i-1].name {
			leaf = m.leaves.add(t.name, s)
		}
		m.leaves.addSource(leaf, t.field, t.posting, t.weight)
		m.runner.Spend(visitWork)
	}
}

func (m *Matches) phrase(n query.Phrase, s scope, c *clause) *roaring.Bitmap {
	fields := m.textFields(n.Fields)
	if len(n.Words) == 0 {
		if len(n.Fields) == 0 {
			fields = slices.DeleteFunc(fields, func(f *fieldView) bool { return !f.IndexEmpty })
		}
		return m.word(fields, query.Pattern{}, false, scope{among: s.among})
	}
	words := slices.DeleteFunc(slices.Clone(n.Words), func(word string) bool { return m.criteria.Ignores(m.view.Schema(), word) })
	var candidates *roaring.Bitmap
	c.intersection = true
	for _, word := range words {
		first := len(m.leaves.all)
		candidates = m.intersect(s.among, m.word(fields, query.Pattern{Text: word}, false, s))
		s.among, c.children = candidates, append(c.children, clause{first: first, end: len(m.leaves.all)})
	}
	if len(words) < 2 {
		return candidates
	}
	m.needOffsets()
	var u union
	for _, f := range fields {
		var sequence []uint32
		for _, word := range words {
			m.expand(f, query.Pattern{Text: word}, func(found *posting) { sequence = append(sequence, found.number) })
		}
		if len(sequence) == len(words) {
			u.add(m.runner, m.filter(candidates, func(d *Doc) bool {
				v := &d.values[f.Number]
				return v.lives(m.view.now) && m.hasSequence(v.terms, sequence)
			}))
		}
	}
	return u.all()
}

func (m *Matches) hasSequence(terms, sequence []uint32) bool {
	m.runner.Spend(len(terms) / bytesPerWork)
	for i := 0; i+len(sequence) <= len(terms); i++ {
		if terms[i] == sequence[0] && m.runner.Spend(1+len(sequence)/bytesPerWork) && slices.Equal(terms[i:i+len(sequence)], sequence) {
			return true
		}
	}
	return false
}
