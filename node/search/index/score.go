package index

import (
	"cmp"
	"math"
	"slices"

	"github.com/redoubtdb/redoubt/data/libm"
	"github.com/redoubtdb/redoubt/data/search/query"
	"github.com/redoubtdb/redoubt/data/search/schema"
)

// A Scorer is a formula for scores, by its name in Redis.
type Scorer string

// The scorers.
const (
	BM25Std      Scorer = "BM25STD"
	BM25StdNorm  Scorer = "BM25STD.NORM"  // divided by the best score
	BM25StdTanh  Scorer = "BM25STD.TANH"  // mapped to the range from 0 to 1
	BM25         Scorer = "BM25"          // Redis's earlier variant, which ignores a document's own length
	TFIDF        Scorer = "TFIDF"         // divided by the frequency of the document's commonest word
	TFIDFDocNorm Scorer = "TFIDF.DOCNORM" // divided by the document's length
	DisMax       Scorer = "DISMAX"        // frequencies: their sum in an intersection, the highest in a union
	DocScore     Scorer = "DOCSCORE"      // SCORE or SCORE_FIELD
	Hamming      Scorer = "HAMMING"       // 0, as for any document without a payload
)

// Valid reports whether there is such a scorer.
func (s Scorer) Valid() bool {
	return s.usesStatistics() || s == DisMax || s == DocScore || s == Hamming
}

func (s Scorer) standard() bool { return s == BM25Std || s == BM25StdNorm || s == BM25StdTanh }

func (s Scorer) usesStatistics() bool {
	return s.standard() || s == BM25 || s == TFIDF || s == TFIDFDocNorm
}

// idf is the inverse document frequency of a term that some of all documents have.
func (s Scorer) idf(some, all int) float64 {
	if s.standard() {
		return libm.Log(1 + (float64(max(all-some, 0))+0.5)/(float64(some)+0.5))
	}
	return math.Logb(1 + float64(all+1)/float64(max(some, 1)))
}

// scorer returns the scorer to use, or "" if the documents need no scores. By default a query that only filters is not
// ranked, so that its cost does not grow with its matches.
func (c *Criteria) scorer() (s Scorer) {
	if !c.Scored {
		return ""
	}
	query.Walk(c.Query.Root, func(n query.Node) {
		switch n.(type) {
		case query.Term, query.Phrase, query.Weighted, query.Optional:
			s = BM25Std
		}
	})
	return cmp.Or(c.Scorer, s)
}

// The parameters of BM25, with the precision that they have in Redis.
const (
	k1           = float64(float32(1.2))
	k1Plus1      = float64(float32(2.2))
	lengthWeight = 0.75 // b
	tanhStretch  = 4
)

// ranking is the state of scoring.
type ranking struct {
	scorer        Scorer // empty: all scores are 0
	averageLength float64
	best          float64 // that BM25STD.NORM divides by; 0: not known
	found         []int   // the leaves with a frequency
}

// Ranked reports whether the documents have scores. If so, those with equal scores are ordered by CompareKeys.
func (m *Matches) Ranked() bool { return m.scorer != "" }

// Score returns the score of a document that matches.
func (m *Matches) Score(d *Doc) (score float64) {
	switch m.scorer {
	case "", Hamming:
		return 0
	case DocScore:
		return float64(d.score)
	}
	if m.countLeaves(d); !m.scorer.standard() {
		return m.classicScore(d)
	}
	for _, i := range m.found {
		l := &m.leaves.all[i]
		score += m.bm25(l, l.frequency, float64(d.length))
	}
	return m.normalize(score * float64(d.score))
}

func (r *ranking) bm25(l *leaf, frequency, length float64) float64 {
	return l.weight * l.idf * frequency * k1Plus1 / (frequency + float64(k1*(1-lengthWeight+lengthWeight*length/r.averageLength)))
}

// normalize maps a score of BM25STD to one of the scorer. It keeps the order.
func (r *ranking) normalize(score float64) float64 {
	switch {
	case r.scorer == BM25StdTanh:
		return math.Tanh(score / tanhStretch)
	case r.best > 0:
		return min(score/r.best, 1)
	}
	return score
}

// countLeaves sets found, and the frequencies of those leaves.
func (m *Matches) countLeaves(d *Doc) {
	all, work := m.leaves.all, len(m.leaves.constants)
	for _, i := range m.found {
		all[i].frequency = 0
	}
	m.found = m.found[:0]
	count := func(u use, once bool) {
		switch l := &all[u.leaf]; {
		case l.frequency > 0 && !once:
			l.frequency += u.weight
		case l.frequency == 0 && l.guard.admits(d.id):
			l.frequency, m.found = u.weight, append(m.found, u.leaf)
		}
	}
	for _, f := range m.leaves.fields {
		v, isTag := &d.values[f.Number], f.Type == schema.Tag
		if f.Weight == 0 || !v.lives(m.view.now) {
			continue
		}
		work += visitWork + len(v.terms)/16
		for _, term := range v.terms {
			for _, u := range f.usesOf(term) {
				count(u, isTag)
				work++
			}
		}
	}
	for _, i := range m.leaves.constants {
		count(use{i, 1}, true)
	}
	m.runner.Spend(work)
}

// classicScore computes the scorers that depend on the structure of the query.
func (m *Matches) classicScore(d *Doc) (score float64) {
	slices.Sort(m.found)
	norm := 1.0
	switch m.scorer {
	case DisMax:
		return m.disMax(m.root)
	case TFIDF:
		norm = float64(d.topFrequency)
	case TFIDFDocNorm:
		norm = float64(d.length)
	}
	if norm == 0 {
		return 0
	}
	for _, i := range m.found {
		l := &m.leaves.all[i]
		term := float64(l.weight * l.idf * l.frequency)
		if m.scorer == BM25 {
			term /= l.frequency + float64(k1*(1+m.averageLength)/2)
		}
		score += term
	}
	return score * float64(d.score) / norm / m.spread(d, m.found)
}

func (m *Matches) disMax(c clause) (score float64) {
	if m.runner.Spend(1); c.children == nil {
		for _, i := range c.own(m.found) {
			score = max(score, m.leaves.all[i].weight*m.leaves.all[i].frequency)
		}
	}
	for _, child := range c.children {
		if c.intersection {
			score += m.disMax(child)
		} else {
			score = max(score, m.disMax(child))
		}
	}
	return score
}
