package index

import "math"

// The parameters of BM25.
const (
	k1           = 1.2
	lengthWeight = 0.75 // b
)

// scorer computes BM25 over the words of a query that are not negated. A word stands for all
// terms that it matches, by stemming or as a pattern.
type scorer struct {
	weights []float64 // by word: its inverse document frequency times its weight in the query
	fields  []*scoredField

	frequencies []float64 // by word, of the document being scored
	found       []int     // the words with a frequency
}

type scoredField struct {
	*fieldView
	words map[uint32][]int // by term
	maybe [4]uint64        // the low bytes of those terms, which rule out most others
}

// addTerm adds a term to the next word.
func (s *scorer) addTerm(f *fieldView, term uint32) {
	var scored *scoredField
	for _, other := range s.fields {
		if other.fieldView == f {
			scored = other
		}
	}
	if scored == nil {
		scored = &scoredField{fieldView: f, words: map[uint32][]int{}}
		s.fields = append(s.fields, scored)
	}
	scored.words[term] = append(scored.words[term], len(s.weights))
	scored.maybe[term>>6&3] |= 1 << (term & 63)
}

// endWord completes a word that occurs in some of all documents.
func (s *scorer) endWord(weight float64, some, all int) {
	s.weights = append(s.weights, weight*math.Log(1+(float64(all-some)+0.5)/(float64(some)+0.5)))
	s.frequencies = append(s.frequencies, 0)
}

// Score returns the BM25 score of a document that matches.
func (m *Matches) Score(d *Doc) (score float64) {
	s, work := &m.scorer, 0
	for _, f := range s.fields {
		v := &d.values[f.Number]
		if f.Weight == 0 || !v.lives(m.view.now) {
			continue
		}
		work += visitWork + len(v.terms)/16
		for _, term := range v.terms {
			if f.maybe[term>>6&3]&(1<<(term&63)) == 0 {
				continue
			}
			for _, word := range f.words[term] {
				if s.frequencies[word] == 0 {
					s.found = append(s.found, word)
				}
				s.frequencies[word] += f.Weight
				work++
			}
		}
	}
	saturation := k1 * (1 - lengthWeight + lengthWeight*float64(d.length)*float64(m.view.count)/float64(max(m.view.length, 1)))
	for _, word := range s.found {
		frequency := s.frequencies[word]
		score += s.weights[word] * frequency * (k1 + 1) / (frequency + saturation)
		s.frequencies[word] = 0
	}
	s.found = s.found[:0]
	m.runner.Spend(work)
	return score * float64(d.score)
}
