package index

import (
	"math"

	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/data/search/vector"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// A View is an index, and the values of its keys, at one moment.
type View struct {
	// UnknownField, if set, is the error for any field that the schema lacks, even with Criteria.Lenient.
	UnknownField error

	index     *Index
	keepsAll  bool
	now       int64
	docs      docTable
	live      docSet
	deadlines numbers
	count     int   // of documents
	length    int64 // of all documents
	topScore  float32
	fields    []fieldView

	counted   *slot.Set // see CountOnly; nil: all
	uncounted share
}

type fieldView struct {
	fieldSets
	terms   terms
	vectors *vector.View
}

// View fixes the present state, in which whatever expires before now is absent. The engine's lock is held.
func (x *Index) View(now int64) *View {
	x.generations.current++
	x.generations.views++
	v := &View{index: x, now: now, docs: x.docs, live: x.live, deadlines: x.deadlines, count: x.byKey.len(), length: x.length, topScore: x.topScore}
	v.fields = make([]fieldView, len(x.fields))
	for i, f := range x.fields {
		if v.fields[i].fieldSets = f.fieldSets; f.dictionary != nil {
			v.fields[i].terms = f.dictionary.terms
		} else if f.vectors != nil {
			v.fields[i].vectors = f.vectors.View()
		}
	}
	return v
}

// KeepAll makes sure that no search of the view fails with ErrChanged. It is called under the same hold of the lock as View.
func (v *View) KeepAll() {
	v.keepsAll = true
	v.index.keepingAll++
}

// Close ends the view, after its searches have returned. The engine's lock is held.
func (v *View) Close() {
	if v.index.generations.views--; v.keepsAll {
		v.index.keepingAll--
	}
	for i := range v.fields {
		if vectors := v.fields[i].vectors; vectors != nil {
			vectors.Close()
		}
	}
}

// Schema returns the definition of the view's index.
func (v *View) Schema() *schema.Schema { return v.index.schema }

// due returns the deadlines that have passed.
func (v *View) due(deadlines *numbers) span { return deadlines.between(math.Inf(-1), float64(v.now-1)) }
