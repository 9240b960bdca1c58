package index

import (
	"cmp"
	"slices"
	"strings"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redoubtdb/redoubt/internal/data/search/query"
	"github.com/redoubtdb/redoubt/internal/data/search/schema"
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
	f.terms.postings.AscendGreaterOrEqual(&posting{term: lead}, func(found *posting) bool {
		if !strings.HasPrefix(found.term, lead) || !m.runner.Spend(work+len(found.term)/bytesPerWork) {
			return false
		}
		if !p.Matches(found.term) {
			return true
		}
		if m.expansions++; m.expansions > MaxExpansions {
			m.runner.Fail(schema.Replyf("ERR the patterns of a query may match %d terms; use a longer pattern", MaxExpansions))
			return false
		}
		fn(found)
		return true
	})
}

// inflect calls fn with the postings of a word, of its stem and of the other terms with that stem.
func (m *Matches) inflect(f *fieldView, word, stem string, fn func(*posting)) {
	m.expand(f, query.Pattern{Text: word}, fn)
	if stem != word && stem != "" {
		m.expand(f, query.Pattern{Text: stem}, fn)
	}
	f.terms.inflections.AscendGreaterOrEqual(inflection{stem: stem}, func(in inflection) bool {
		if in.stem == stem && in.term != word {
			m.expand(f, query.Pattern{Text: in.term}, fn)
		}
		return in.stem == stem
	})
}

func (m *Matches) tags(f *fieldView, patterns []query.Pattern) *roaring.Bitmap {
	var u union
	for _, p := range patterns {
		p.Text = f.tag(p.Text)
		m.expand(f, p, func(found *posting) { u.addSet(m.runner, &found.docs) })
	}
	return u.all()
}

// textFields returns the fields that a word is searched in.
func (m *Matches) textFields(names []string) (fields []*fieldView) {
	if len(names) == 0 {
		names = m.criteria.InFields
	}
	m.runner.Spend(len(m.view.fields) + len(names))
	for _, name := range names {
		if f := m.field(name, schema.Text); f != nil && !slices.Contains(fields, f) {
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

func (m *Matches) term(n query.Term, weight float64) *roaring.Bitmap {
	fields := m.textFields(n.Fields)
	if n.Form == query.Exact && m.view.Schema().IsStopWord(n.Text) {
		return nil
	}
	return m.word(fields, n.Pattern, n.Form == query.Exact && !m.criteria.Verbatim, weight)
}

// word returns the documents that have a match of a pattern in any of fields, and adds it to the score.
func (m *Matches) word(fields []*fieldView, p query.Pattern, stemmed bool, weight float64) *roaring.Bitmap {
	stem := p.Text
	if stemmed && m.runner.Spend(lookupWork) {
		stem = cmp.Or(m.criteria.Language, m.view.Schema().Language).Stem(p.Text)
	}
	var inAny union
	for _, f := range fields {
		var u union
		found := func(found *posting) {
			if u.addSet(m.runner, &found.docs); weight > 0 {
				m.scorer.addTerm(f, found.number)
			}
		}
		if stemmed && !f.NoStem {
			m.inflect(f, p.Text, stem, found)
		} else {
			m.expand(f, p, found)
		}
		inAny.add(m.runner, m.subtract(u.all(), m.lapsed(f)))
	}
	if weight > 0 {
		m.scorer.endWord(weight, int(inAny.all().GetCardinality()), m.view.count)
	}
	return inAny.all()
}

func (m *Matches) phrase(n query.Phrase, weight float64) *roaring.Bitmap {
	fields := m.textFields(n.Fields)
	if len(n.Words) == 0 {
		if len(n.Fields) == 0 {
			fields = slices.DeleteFunc(fields, func(f *fieldView) bool { return !f.IndexEmpty })
		}
		return m.word(fields, query.Pattern{}, false, 0)
	}
	words := slices.DeleteFunc(slices.Clone(n.Words), m.view.Schema().IsStopWord)
	var candidates *roaring.Bitmap
	for _, word := range words {
		candidates = m.intersect(candidates, m.word(fields, query.Pattern{Text: word}, false, weight))
	}
	if len(words) < 2 {
		return candidates
	}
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
