package index

import (
	"cmp"
	"math"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"
)

// Documents form blocks by their IDs. For each block, a common word records how often it occurs in a document at most.
// That bounds the block's BM25STD scores, so a search for the best documents can skip most blocks.
// Deletions lower no bound: they make it less useful, but not wrong.

const (
	blockDocs = 128

	// A word is common once minCommon documents have it, and one in commonShare.
	minCommon   = 256
	commonShare = 64
)

// A peak bounds a term's occurrences in the documents of a block. The zero value says that it has none.
type peak struct {
	frequency uint8 // math.MaxUint8: any
	density   uint8 // the square root of the frequency divided by the document's length, in 255ths
}

var anyPeak = peak{math.MaxUint8, math.MaxUint8}

func peakOf(frequency, length uint32) peak {
	return peak{uint8(min(frequency, math.MaxUint8)), uint8(math.Ceil(math.MaxUint8 * math.Sqrt(float64(frequency)/float64(length))))}
}

func (p peak) bounds() (frequency, density float64) {
	root := float64(p.density) / math.MaxUint8
	if p.frequency == math.MaxUint8 {
		return MaxDocumentBytes, root * root
	}
	return float64(p.frequency), root * root
}

// raisePeak accounts for a term's frequency in a document, in an index with so many IDs.
func (d *dictionary) raisePeak(g *generations, p *posting, doc *Doc, frequency, ids uint32) {
	many, block := p.docs.many, int(doc.id/blockDocs)
	switch {
	case many == nil:
	case many.peaks == nil:
		if many.count >= max(minCommon, ids/commonShare) { // its documents so far are not read again
			d.own(g, p).docs.many.peaks = slices.Repeat([]peak{anyPeak}, int(many.Maximum()/blockDocs)+1)
		}
	case many.count < ids/commonShare/2:
		d.own(g, p).docs.many.peaks = nil
	case block >= len(many.peaks):
		many = d.own(g, p).docs.many
		many.peaks = append(append(many.peaks, make([]peak, block-len(many.peaks))...), peakOf(frequency, doc.length))
	default:
		if old, next := many.peaks[block], peakOf(frequency, doc.length); next.frequency > old.frequency || next.density > old.density {
			d.own(g, p).docs.many.peaks[block] = peak{max(old.frequency, next.frequency), max(old.density, next.density)}
		}
	}
}

// countWords sets the topFrequency of a document whose text has changed, and raises the peaks of its words.
func (x *Index) countWords(d *Doc) {
	var inAllFields map[string]uint32
	if len(x.texts) > 1 {
		inAllFields = map[string]uint32{}
	}
	for _, f := range x.texts {
		for p, frequency := range f.dictionary.frequencies(d.values[f.Number].terms) {
			f.dictionary.raisePeak(&x.generations, p, d, frequency, x.nextID)
			frequency = f.addWords(inAllFields[p.term], frequency)
			if inAllFields != nil {
				inAllFields[p.term] = frequency
			}
			d.topFrequency = max(d.topFrequency, frequency)
		}
	}
}

// eachPeak calls fn with the blocks that may have the term.
func (s source) eachPeak(fn func(block int, p peak)) {
	if many := s.docs.many; many != nil && many.peaks != nil {
		for block, p := range many.peaks {
			fn(block, p)
		}
		return
	}
	for ids := s.docs.bitmap().Iterator(); ids.HasNext(); {
		block := ids.Next() / blockDocs
		fn(int(block), anyPeak)
		ids.AdvanceIfNeeded((block + 1) * blockDocs)
	}
}

// A blockBound is at least the score of each document in a block.
type blockBound struct {
	block uint32
	score float64
}

// blockBounds returns all blocks, highest bound first, or nil if that would not save work in finding k documents.
func (m *Matches) blockBounds(k int) []blockBound {
	blocks, passes := len(m.view.docs.chunks)*chunkDocs/blockDocs+1, 1
	for i := range m.leaves.all {
		passes += max(len(m.leaves.all[i].sources), 1)
	}
	if !m.scorer.standard() || m.total < passes*blocks || m.total < 16*k || !m.runner.Spend(blocks*visitWork) {
		return nil
	}
	bounds, sums := make([]blockBound, blocks), make([]struct{ frequency, density float64 }, blocks)
	everywhere := 0.0
	for i := 0; i < len(m.leaves.all) && m.runner.Err() == nil; i++ {
		l := &m.leaves.all[i]
		if l.sources == nil || l.sources[0].tag {
			everywhere += m.bm25(l, 1, 0)
			continue
		}
		clear(sums)
		for _, s := range l.sources {
			m.runner.Spend(blocks)
			s.eachPeak(func(block int, p peak) {
				frequency, density := p.bounds()
				sums[block].frequency += s.weight * frequency
				sums[block].density += s.weight * density
			})
		}
		for block, sum := range sums {
			if sum.frequency > 0 { // BM25 grows with both the frequency and the density
				bounds[block].score += m.bm25(l, sum.frequency, sum.frequency/sum.density)
			}
		}
	}
	const rounding = 1 + 1e-9
	for block, b := range bounds {
		bounds[block] = blockBound{uint32(block), m.normalize((b.score + everywhere) * float64(m.view.topScore) * rounding)}
	}
	slices.SortFunc(bounds, func(a, b blockBound) int { return cmp.Compare(b.score, a.score) })
	return bounds
}

// offerBest offers the documents that may have one of the best scores.
func (m *Matches) offerBest(best *selection) {
	if best.k == 0 {
		return
	}
	key := func(d *Doc) SortKey { return SortKey{Kind: NumberKey, Number: m.Score(d)} }
	bounds := m.blockBounds(best.k)
	if bounds == nil {
		m.offer(best, key)
	}
	var ids roaring.IntIterator
	for _, b := range bounds {
		if best.bounded && b.score < best.hits[best.k-1].SortKey.Number || !m.runner.Spend(visitWork) {
			return
		}
		ids.Initialize(m.set())
		for ids.AdvanceIfNeeded(b.block * blockDocs); ids.HasNext() && ids.PeekNext()/blockDocs == b.block && m.runner.Spend(visitWork); {
			d := m.view.docs.get(ids.Next())
			best.offer(Hit{d, key(d)})
		}
		if len(best.hits) > best.k+best.k/16 { // a current threshold ends the search sooner
			best.trim()
		}
	}
}
