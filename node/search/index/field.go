package index

import (
	"math"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/data/search/text"
	"github.com/redoubtdb/redoubt/data/search/vector"
)

// value is what a Doc keeps of one field.
type value struct {
	terms []uint32 // TEXT and TAG: in the document's order
	// bits are the first number of a NUMERIC field, the input's sum for TEXT and TAG, or one of the constants below.
	bits uint64
	rare *rareValue // may be nil
}

// Values of value.bits. Both are NaNs, which no field holds.
const (
	absent    = math.MaxUint64
	valueless = math.MaxUint64 - 1 // present, without a number
)

// rareValue is what most values do not need.
type rareValue struct {
	numbers []float64 // input.numbers, unless there is exactly one
	sortKey string    // of a SORTABLE field
	expires int64
}

func (v *value) expires() int64 {
	if v.rare == nil {
		return 0
	}
	return v.rare.expires
}

// lives reports whether the field is there at a time. Like a key, it lives through the millisecond of its expiry.
func (v *value) lives(now int64) bool {
	return v.bits != absent && (v.expires() == 0 || v.expires() >= now)
}

// numbers returns input.numbers, using buf for a single one.
func (v *value) numbers(buf *[1]float64) []float64 {
	switch {
	case v.rare != nil && v.rare.numbers != nil:
		return v.rare.numbers
	case v.bits >= valueless:
		return nil
	}
	buf[0] = math.Float64frombits(v.bits)
	return buf[:]
}

func (v *value) memory() int64 {
	const valueSize, rareSize = 40, 48
	n := valueSize + 4*cap(v.terms)
	if v.rare != nil {
		n += rareSize + 8*cap(v.rare.numbers) + len(v.rare.sortKey)
	}
	return int64(n)
}

// fieldSets is the part of a field that a view copies as it is.
type fieldSets struct {
	*schema.Field
	ordered     numbers // NUMERIC: the values; GEO: the latitudes
	multiValued int     // documents with more than one entry in ordered
	missing     docSet  // only with INDEXMISSING
	deadlines   numbers // of the documents in which this hash field expires
}

// field is the index of one field.
type field struct {
	fieldSets
	dictionary *dictionary   // TEXT and TAG
	vectors    *vector.Index // VECTOR
	size       int           // documents that have the field
}

func newField(s *schema.Schema, def *schema.Field) (f *field, err error) {
	f = &field{fieldSets: fieldSets{Field: def}}
	switch {
	case def.Type == schema.Text && !def.NoStem:
		f.dictionary = newDictionary(s.Language)
		f.dictionary.minStemmed = s.MinStemSize
	case def.Type == schema.Text, def.Type == schema.Tag:
		f.dictionary = newDictionary("")
	case def.Type == schema.Vector:
		f.vectors, err = vector.New(def.Vector)
	}
	return f, err
}

// update replaces what a document has in the field. An unchanged value is not indexed again, nor are the
// elements of an array that was appended to.
func (f *field) update(x *Index, id uint32, old value, in *input) value {
	v, kept := f.valueOf(in, old.bits)
	if old.bits != absent {
		f.size--
	}
	if v.bits != absent {
		f.size++
	}
	switch {
	case f.vectors != nil:
		f.vectors.Set(id, in.vectors...)
	case f.dictionary == nil:
		f.updateNumbers(&x.generations, id, &old, &v)
	case old.bits == v.bits:
		v.terms = old.terms
	case kept > 0:
		v.terms = slices.Concat(old.terms, f.addTerms(x, id, in.strings, kept))
	default:
		f.dictionary.remove(&x.generations, old.terms, id)
		v.terms = slices.Clone(f.addTerms(x, id, in.strings, 0)) // without spare room
	}
	updateDeadline(&x.generations, &f.deadlines, id, old.expires(), v.expires())
	return v
}

func updateDeadline(g *generations, deadlines *numbers, id uint32, old, next int64) {
	if old != next && old != 0 {
		deadlines.remove(g, entry{float64(old), id})
	}
	if old != next && next != 0 {
		deadlines.add(g, entry{float64(next), id})
	}
}

// valueOf returns a value without its terms. For oldBits and kept, see input.sum.
func (f *field) valueOf(in *input, oldBits uint64) (_ value, kept int) {
	v, rare := value{bits: valueless}, rareValue{expires: in.expires}
	switch {
	case !in.present:
		v.bits = absent
	case len(in.strings) > 0:
		if v.bits, kept = in.sum(oldBits); f.Sortable {
			rare.sortKey = strings.Clone(f.sortKey(in.strings[0]))
		}
	case len(in.numbers) == 1:
		v.bits = math.Float64bits(in.numbers[0])
	case len(in.numbers) > 1:
		rare.numbers = in.numbers
	}
	if rare.expires != 0 || rare.sortKey != "" || rare.numbers != nil {
		v.rare = new(rare)
	}
	return v, kept
}

func (f *fieldSets) sortKey(s string) string {
	if f.SortsByCase() {
		return s
	}
	return text.Fold(s)
}

// stride is the distance in value.numbers between those that are in ordered.
func (f *fieldSets) stride() int {
	if f.Type == schema.Geo {
		return 2
	}
	return 1
}

func (f *field) updateNumbers(g *generations, id uint32, old, next *value) {
	var a, b [1]float64
	before, after, stride := old.numbers(&a), next.numbers(&b), f.stride()
	kept := 0
	for kept < min(len(before), len(after)) && before[kept] == after[kept] {
		kept += stride
	}
	for i := kept; i < len(before); i += stride {
		f.ordered.remove(g, entry{before[i], id})
	}
	for i := kept; i < len(after); i += stride {
		f.ordered.add(g, entry{after[i], id})
	}
	if len(before) > stride {
		f.multiValued--
	}
	if len(after) > stride {
		f.multiValued++
	}
}

// addTerms indexes values[from:], and returns their terms.
func (f *field) addTerms(x *Index, id uint32, values []string, from int) []uint32 {
	return f.termsOf(x, values, from, func(term string) uint32 { return f.dictionary.add(&x.generations, term, id) })
}

// termsOf returns the numbers of the terms of values[from:].
func (f *field) termsOf(x *Index, values []string, from int, number func(term string) uint32) []uint32 {
	if f.NoIndex {
		return nil
	}
	var numbers []uint32
	add := func(term string) {
		if term != "" || f.IndexEmpty {
			numbers = append(numbers, number(term))
		}
	}
	for i, s := range values[from:] {
		if f.Type == schema.Text && from+i > 0 {
			numbers = append(numbers, gap)
		}
		switch {
		case f.Type == schema.Tag && f.Separator == "":
			add(f.tag(s))
		case f.Type == schema.Tag:
			for tag := range strings.SplitSeq(s, f.Separator) {
				add(f.tag(strings.TrimFunc(tag, text.IsSpace)))
			}
		case s == "":
			add(s)
		default:
			for word := range x.schema.Separators.Words(s) {
				if !x.schema.IsStopWord(word) {
					add(word)
				}
			}
		}
	}
	return numbers
}

// addWords adds words of a TEXT field to a document's length, or to a frequency. As in Redis, each counts with the whole
// part of the field's weight.
func (f *fieldSets) addWords(sum, words uint32) uint32 {
	const maxWeight = 1023
	weight := uint64(min(max(f.Weight, 1), maxWeight))
	return uint32(min(uint64(sum)+weight*uint64(words), math.MaxUint32))
}

// inflectionWeight is what an occurrence adds to the frequency of its stem's inflections. Redis reduces high weights to a fifth.
func (f *fieldSets) inflectionWeight() float64 { return min(f.Weight, max(math.Floor(f.Weight/5), 1)) }

// tag returns a tag as the dictionary has it.
func (f *fieldSets) tag(s string) string {
	if f.CaseSensitive {
		return s
	}
	return text.Fold(s)
}

func (f *field) setMissing(g *generations, id uint32, missing bool) {
	switch {
	case !f.IndexMissing:
	case missing:
		f.missing.add(g, id)
	default:
		f.missing.remove(g, id)
	}
}
