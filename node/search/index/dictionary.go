package index

import (
	"cmp"
	"iter"
	"strings"

	"github.com/redoubtdb/redoubt/data/search/text"
)

// posting is a term and the documents that have it.
type posting struct {
	term   string
	number uint32 // stands for the term in documents; reused after the last of them is gone
	docs   docSet
}

// inflection is a term that differs from its stem.
type inflection struct{ stem, term string }

// terms is the part of a dictionary that views read. A copy of the struct is a snapshot for a view.
type terms struct {
	postings    sorted[*posting]   // by term
	inflections sorted[inflection] // by stem, then by term
}

// dictionary holds the terms of a TEXT or TAG field.
type dictionary struct {
	terms
	language   text.Language        // empty: no stemming
	minStemmed int                  // bytes of the shortest term that is stemmed
	numbers    shrinkingMap[uint32] // by term: faster than a search, but not for views
	byNumber   []*posting
	counts     []uint32 // by number; all 0 outside of frequencies
	unused     []uint32 // places in byNumber
	records    int      // pairs of a term and a document
	bytes      int64
}

// Estimates of memory.
const (
	postingBytes    = 144 // without its term
	inflectionBytes = 56  // without its stem
	recordBytes     = 3
)

// gap separates the values of a field in a document's terms, so that no phrase spans two.
const gap = ^uint32(0)

func newDictionary(language text.Language) *dictionary {
	return &dictionary{language: language}
}

// placeOfTerm is where a term's posting is or belongs.
func (t *terms) placeOfTerm(term string) position {
	return t.postings.seek(func(p *posting) bool { return p.term >= term })
}

// placeOfInflection is where an inflection is or belongs.
func (t *terms) placeOfInflection(in inflection) position {
	return t.inflections.seek(func(other inflection) bool {
		return cmp.Or(strings.Compare(other.stem, in.stem), strings.Compare(other.term, in.term)) >= 0
	})
}

// find returns the posting of a term, or nil.
func (t *terms) find(term string) *posting {
	at := t.placeOfTerm(term)
	if at.run == len(t.postings.runs) {
		return nil
	}
	if p := t.postings.runs[at.run].entries[at.entry]; p.term == term {
		return p
	}
	return nil
}

// own returns p, or the copy that replaces it if a view may read it.
func (d *dictionary) own(g *generations, p *posting) *posting {
	if !g.shared(p.docs.born) {
		return p
	}
	own := *p
	own.docs.own(g)
	d.postings.replace(g, d.placeOfTerm(own.term), &own)
	d.byNumber[own.number] = &own
	return &own
}

// add records that a document has a term, and returns the term's number.
func (d *dictionary) add(g *generations, term string, id uint32) uint32 {
	number, known := d.numbers.lookup(term)
	if !known {
		number = d.addTerm(g, strings.Clone(term))
	}
	if d.own(g, d.byNumber[number]).docs.add(g, id) {
		d.records++
	}
	return number
}

func (d *dictionary) addTerm(g *generations, term string) uint32 {
	p := &posting{term: term, number: uint32(len(d.byNumber)), docs: docSet{born: g.current}}
	if last := len(d.unused) - 1; last >= 0 {
		p.number, d.unused = d.unused[last], d.unused[:last]
		d.byNumber[p.number] = p
	} else {
		d.byNumber, d.counts = append(d.byNumber, p), append(d.counts, 0)
	}
	d.numbers.set(term, p.number)
	d.postings.insert(g, d.placeOfTerm(term), p)
	d.bytes += postingBytes + int64(len(term))
	if in, ok := d.inflectionOf(term); ok {
		d.inflections.insert(g, d.placeOfInflection(in), in)
		d.bytes += inflectionBytes + int64(len(in.stem))
	}
	return p.number
}

// remove takes a document out of the postings of its terms, which may repeat.
func (d *dictionary) remove(g *generations, numbers []uint32, id uint32) {
	for _, number := range numbers {
		if number == gap || d.byNumber[number] == nil {
			continue
		}
		p := d.own(g, d.byNumber[number])
		if p.docs.remove(g, id) {
			d.records--
		}
		if p.docs.empty() {
			d.removeTerm(g, p)
		}
	}
}

// frequencies yields each distinct term of a document with the number of its occurrences.
func (d *dictionary) frequencies(numbers []uint32) iter.Seq2[*posting, uint32] {
	return func(yield func(*posting, uint32) bool) {
		for _, number := range numbers {
			if number != gap {
				d.counts[number]++
			}
		}
		more := true
		for _, number := range numbers {
			if number != gap && d.counts[number] > 0 {
				more = more && yield(d.byNumber[number], d.counts[number])
				d.counts[number] = 0
			}
		}
	}
}

func (d *dictionary) removeTerm(g *generations, p *posting) {
	d.numbers.delete(p.term)
	d.postings.delete(g, d.placeOfTerm(p.term))
	d.byNumber[p.number], d.unused = nil, append(d.unused, p.number)
	d.bytes -= postingBytes + int64(len(p.term))
	if in, ok := d.inflectionOf(p.term); ok {
		d.inflections.delete(g, d.placeOfInflection(in))
		d.bytes -= inflectionBytes + int64(len(in.stem))
	}
}

func (d *dictionary) inflectionOf(term string) (inflection, bool) {
	if d.language == "" || len(term) < d.minStemmed {
		return inflection{}, false
	}
	stem := d.language.Stem(term)
	return inflection{stem, term}, stem != term
}

func (d *dictionary) memory() int64 { return d.bytes + recordBytes*int64(d.records) }
