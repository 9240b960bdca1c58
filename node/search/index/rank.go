package index

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/search/schema"
)

// SortKey is the value by which a document is ordered. The zero value is a missing one, which comes last.
type SortKey struct {
	Kind   SortKind
	Number float64
	Text   string
}

// SortKind tells which part of a SortKey is set.
type SortKind uint8

// The kinds of sort keys.
const (
	NoKey SortKind = iota
	NumberKey
	TextKey
)

// Compare orders two keys of one search.
func (a SortKey) Compare(b SortKey, descending bool) int {
	if a.Kind == NoKey || b.Kind == NoKey {
		return cmp.Compare(b.Kind, a.Kind)
	}
	if descending {
		a, b = b, a
	}
	return cmp.Or(cmp.Compare(a.Number, b.Number), strings.Compare(a.Text, b.Text))
}

// CompareKeys orders documents with equal scores, in the same way on every node. Shorter keys come first, so numbered ones are in order.
func CompareKeys(a, b string) int {
	if len(a) != len(b) {
		return len(a) - len(b)
	}
	return strings.Compare(a, b)
}

// Order is how results are sorted.
type Order struct {
	By         string // a field or a named distance; empty: the score, highest first
	Descending bool
}

// Hit is a document with its place in an order.
type Hit struct {
	*Doc
	SortKey SortKey
}

// Docs yields the documents in no particular order. It ends early if the runner fails.
func (m *Matches) Docs() iter.Seq[*Doc] {
	return func(yield func(*Doc) bool) {
		m.set().Iterate(func(id uint32) bool { return m.runner.Spend(visitWork) && yield(m.view.docs.get(id)) })
	}
}

// Number returns the first value of a NUMERIC field.
func (v *View) Number(d *Doc, f *schema.Field) (float64, bool) {
	var buf [1]float64
	value := &d.values[f.Number]
	if numbers := value.numbers(&buf); len(numbers) > 0 && value.lives(v.now) {
		return numbers[0], true
	}
	return 0, false
}

// Top returns the first k documents in an order. Ties are broken the same way for every k.
func (m *Matches) Top(order Order, k int) ([]Hit, error) {
	k = min(k, m.total)
	best := &selection{runner: m.runner, k: k, descending: order.Descending || order.By == "", reverseTies: order.Descending}
	distances := slices.IndexFunc(m.distances, func(ds Distances) bool { return ds.Name == order.By })
	switch f := m.view.Schema().Field(order.By); {
	case order.By == "" && !m.Ranked():
		return m.first(k), m.runner.Err()
	case order.By == "":
		best.tiesByKey = true
		m.offerBest(best)
	case distances >= 0:
		m.offer(best, func(d *Doc) SortKey { return numberKey(m.distances[distances].Of(d)) })
	case f == nil:
		return nil, schema.Replyf("Property `%.100s` not loaded nor in schema", order.By)
	case f.Type == schema.Numeric:
		if hits, complete := m.inOrder(&m.view.fields[f.Number], order.Descending, k); complete {
			return hits, m.runner.Err()
		}
		m.offer(best, func(d *Doc) SortKey { return numberKey(m.view.Number(d, f)) })
	case f.Type == schema.Vector:
		return nil, schema.Replyf("ERR results cannot be sorted by the VECTOR field `%s`", f.Name)
	case f.Sortable && f.Type != schema.Geo:
		m.offer(best, func(d *Doc) SortKey { return m.view.SortKey(d, f) })
	default:
		m.offerLoaded(best, Source{field: []byte(f.Identifier), path: f.Path})
	}
	return best.sorted(), m.runner.Err()
}

func textKey(s string, ok bool) SortKey {
	if !ok {
		return SortKey{}
	}
	return SortKey{Kind: TextKey, Text: s}
}

func numberKey(n float64, ok bool) SortKey {
	if !ok {
		return SortKey{}
	}
	return SortKey{Kind: NumberKey, Number: n}
}

// SortKey returns the value that the index keeps of a SORTABLE field of type TEXT or TAG.
func (v *View) SortKey(d *Doc, f *schema.Field) SortKey {
	value := &d.values[f.Number]
	switch {
	case !value.lives(v.now) || value.bits == valueless:
		return SortKey{}
	case value.rare == nil:
		return SortKey{Kind: TextKey}
	}
	return SortKey{Kind: TextKey, Text: value.rare.sortKey}
}

// first returns k documents when all have the score 0.
func (m *Matches) first(k int) (hits []Hit) {
	if m.inRange != nil {
		hits, _ = m.inOrder(m.inRange.field, false, k)
	} else {
		for d := range m.Docs() {
			if len(hits) == k {
				break
			}
			hits = append(hits, Hit{Doc: d})
		}
	}
	for i := range hits {
		hits[i].SortKey = SortKey{Kind: NumberKey}
	}
	return hits
}

// inOrder walks a NUMERIC field until it has met k documents that match. It gives up when sorting them is cheaper.
func (m *Matches) inOrder(f *fieldView, descending bool, k int) (hits []Hit, complete bool) {
	if k == 0 || f.multiValued > 0 {
		return nil, k == 0
	}
	const stepsPerDoc = 4
	var matches func(id uint32) bool
	entries, steps := f.whole(), stepsPerDoc*m.total
	if r := m.inRange; r != nil && r.field == f {
		entries, steps, matches = r.span, r.span.len(), func(id uint32) bool { return !r.expired.Contains(id) }
	} else {
		matches = m.subtract(m.set(), m.lapsed(f)).Contains
	}
	for e := range entries.all(descending) {
		if steps--; steps < 0 || len(hits) == k || !m.runner.Spend(1) {
			break
		}
		if matches(e.id) {
			hits = append(hits, Hit{m.view.docs.get(e.id), SortKey{Kind: NumberKey, Number: e.number}})
		}
	}
	return hits, len(hits) == k
}

func (m *Matches) offer(best *selection, key func(*Doc) SortKey) {
	if best.k == 0 {
		return
	}
	for d := range m.Docs() {
		best.offer(Hit{d, key(d)})
	}
}

// offerLoaded sorts by a value that the index does not keep.
func (m *Matches) offerLoaded(best *selection, source Source) {
	if best.k == 0 {
		return
	}
	for docs := range m.Batches() {
		keys := make([]SortKey, len(docs))
		m.view.Load(m.runner, docs, func(i int, c *Content) { keys[i] = c.First(source) })
		for i, d := range docs {
			best.offer(Hit{d, keys[i]})
		}
	}
}

// BatchSize is the most documents of a batch.
const BatchSize = 128

// Batches is Docs in groups that suit View.Load. Each is valid until the next.
func (m *Matches) Batches() iter.Seq[[]*Doc] {
	return func(yield func([]*Doc) bool) {
		var batch []*Doc
		for d := range m.Docs() {
			if batch = append(batch, d); len(batch) < BatchSize {
				continue
			}
			if !yield(batch) {
				return
			}
			batch = batch[:0]
		}
		if len(batch) > 0 {
			yield(batch)
		}
	}
}

// selection keeps the first k of the hits that it is offered.
type selection struct {
	runner                  *Runner
	k                       int
	descending, reverseTies bool
	tiesByKey               bool
	hits                    []Hit
	bounded                 bool // hits[k-1] is the last of the best so far
}

func (s *selection) compare(a, b Hit) int {
	if !s.runner.Spend(1) {
		return 0
	}
	switch order := a.SortKey.Compare(b.SortKey, s.descending); {
	case order != 0:
		return order
	case s.tiesByKey:
		return CompareKeys(a.Key, b.Key)
	case s.reverseTies:
		return cmp.Compare(b.id, a.id)
	}
	return cmp.Compare(a.id, b.id)
}

func (s *selection) offer(h Hit) {
	if s.bounded && s.compare(h, s.hits[s.k-1]) > 0 {
		return
	}
	if s.hits = append(s.hits, h); len(s.hits) >= 2*s.k+16 {
		s.trim()
	}
}

// trim drops all but the first k hits, of which there must be as many.
func (s *selection) trim() { s.hits, s.bounded = s.sorted(), true }

func (s *selection) sorted() []Hit {
	slices.SortFunc(s.hits, s.compare)
	return s.hits[:min(s.k, len(s.hits))]
}
