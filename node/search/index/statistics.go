package index

import (
	"cmp"
	"hash/crc32"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// A Term names a leaf of a query in the same way on every shard.
type Term struct {
	Fields      uint32 // a checksum of their numbers
	Text        string
	Inflections bool // it stands for the words whose stem is Text
}

func fieldsChecksum(fields ...*fieldView) (sum uint32) {
	for _, f := range fields {
		sum = crc32.Update(sum, crc32.IEEETable, []byte{byte(f.Number), byte(f.Number >> 8)})
	}
	return sum
}

// Statistics are what the scores of one query depend on, apart from the scored document. Nodes exchange them.
type Statistics struct {
	Docs   int
	Length int64        // of all documents
	Terms  map[Term]int // the documents with each
	Best   float64      // see Criteria.NeedsBest
}

// Add includes the statistics of another shard.
func (s *Statistics) Add(other *Statistics) {
	s.Docs, s.Length, s.Best = s.Docs+other.Docs, s.Length+other.Length, max(s.Best, other.Best)
	if s.Terms == nil {
		s.Terms = map[Term]int{}
	}
	for term, docs := range other.Terms {
		s.Terms[term] += docs
	}
}

// NeedsStatistics reports whether a document's score depends on other documents.
func (c *Criteria) NeedsStatistics() bool { return c.scorer().usesStatistics() }

// NeedsBest reports whether it also depends on the best score, which can be computed only from the other statistics.
func (c *Criteria) NeedsBest() bool { return c.scorer() == BM25StdNorm }

// CountOnly leaves the documents of other slots out of the view's Statistics. It is called under the same hold of the lock as View.
func (v *View) CountOnly(slots slot.Set) {
	for at, share := range v.index.slots {
		if !slots.Has(int(at)) {
			v.counted = &slots
			v.uncounted.add(share)
		}
	}
}

// Statistics returns the view's part of the statistics of a query. If the criteria have Statistics, that is only Best.
func (v *View) Statistics(r *Runner, c Criteria) (*Statistics, error) {
	if c.Statistics != nil {
		m, err := v.Match(r, c)
		if err != nil {
			return nil, err
		}
		return &Statistics{Best: m.best}, nil
	}
	m := v.newMatches(r, c)
	m.evalQuery(roaring.New())
	s := v.totals()
	s.Terms = map[Term]int{}
	for i := range m.leaves.all {
		if l := &m.leaves.all[i]; l.sources != nil {
			s.Terms[l.name] = m.documentsWith(l)
		}
	}
	return s, r.Err()
}

func (v *View) totals() *Statistics {
	return &Statistics{Docs: v.count - v.uncounted.docs, Length: v.length - v.uncounted.length}
}

func (m *Matches) documentsWith(l *leaf) int {
	counted := m.view.counted
	if m.runner.Spend(visitWork); len(l.sources) == 1 && counted == nil {
		return l.sources[0].docs.len()
	}
	var u union
	for _, s := range l.sources {
		u.addSet(m.runner, &s.docs)
	}
	docs := u.all()
	if counted != nil {
		docs = m.filter(docs, func(d *Doc) bool { return counted.Has(slot.Of([]byte(d.Key))) })
	}
	return int(docs.GetCardinality())
}

// prepareScores applies the statistics, once the matches are known.
func (m *Matches) prepareScores() {
	s := cmp.Or(m.criteria.Statistics, m.view.totals())
	m.averageLength = float64(max(s.Length, 1)) / float64(max(s.Docs, 1))
	for i := range m.leaves.all {
		l := &m.leaves.all[i]
		if l.idf = 1; l.sources == nil || !m.scorer.usesStatistics() {
			continue
		}
		docs, known := s.Terms[l.name]
		if !known {
			docs = m.documentsWith(l)
		}
		l.idf = m.scorer.idf(docs, s.Docs)
	}
	if m.best = s.Best; m.scorer == BM25StdNorm && m.best == 0 {
		if hits, _ := m.Top(Order{}, 1); len(hits) > 0 { // the runner has the error
			m.best = hits[0].SortKey.Number
		}
	}
}
