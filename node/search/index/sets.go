package index

import (
	"slices"

	"github.com/RoaringBitmap/roaring/v2"
)

// The operations on sets of documents. They change no operand, and may return one.

func workOn(docs *roaring.Bitmap) int { return visitWork + int(docs.GetSizeInBytes())/bytesPerWork }

// intersect takes nil as no condition.
func (m *Matches) intersect(a, b *roaring.Bitmap) *roaring.Bitmap {
	switch {
	case a == nil, a == b:
		return b
	case b == nil || !m.runner.Spend(min(workOn(a), workOn(b))):
		return a
	}
	return roaring.And(a, b)
}

func (m *Matches) subtract(a, b *roaring.Bitmap) *roaring.Bitmap {
	if b.IsEmpty() || !m.runner.Spend(workOn(a)) {
		return a
	}
	return roaring.AndNot(a, b)
}

func (m *Matches) filter(docs *roaring.Bitmap, keep func(*Doc) bool) *roaring.Bitmap {
	kept := roaring.New()
	docs.Iterate(func(id uint32) bool {
		if keep(m.view.docs.get(id)) {
			kept.Add(id)
		}
		return m.runner.Spend(visitWork)
	})
	return kept
}

// collect returns the documents of some entries.
func (m *Matches) collect(s span) *roaring.Bitmap {
	n, words := s.len(), len(m.view.docs.chunks)*chunkDocs/64+1
	if n <= words/16 {
		if !m.runner.Spend(n * visitWork) {
			return roaring.New()
		}
		ids := make([]uint32, 0, n)
		for e := range s.all(false) {
			ids = append(ids, e.id)
		}
		slices.Sort(ids)
		return roaring.BitmapOf(ids...)
	}
	const entriesPerWork = 8
	dense := make([]uint64, words)
	m.runner.Spend(words / entriesPerWork)
	for i := s.from.run; i <= s.to.run && m.runner.Spend(maxRun/entriesPerWork); i++ {
		for _, e := range s.part(i) {
			dense[e.id/64] |= 1 << (e.id % 64)
		}
	}
	return roaring.FromDense(dense, true)
}

// union gathers sets. docs is nil until the first is added.
type union struct {
	docs *roaring.Bitmap
	own  bool            // docs may be changed
	few  *roaring.Bitmap // if not nil, addSet may leave out all other documents
}

// unionAmong returns a union that need be right only for some documents. nil: for all.
func unionAmong(docs *roaring.Bitmap) union {
	const few = 1024
	if docs == nil || docs.GetCardinality() > few {
		return union{}
	}
	return union{few: docs}
}

func (u *union) writable(r *Runner) *roaring.Bitmap {
	switch {
	case u.docs == nil:
		u.docs = roaring.New()
	case !u.own:
		r.Spend(workOn(u.docs))
		u.docs = u.docs.Clone()
	}
	u.own = true
	return u.docs
}

func (u *union) add(r *Runner, docs *roaring.Bitmap) {
	switch {
	case u.docs == nil:
		u.docs = docs
	case !docs.IsEmpty() && r.Spend(workOn(docs)+workOn(u.docs)/16):
		u.writable(r).Or(docs)
	}
}

func (u *union) addSet(r *Runner, s *docSet) {
	if s.many != nil && u.few != nil {
		r.Spend(workOn(u.few))
		u.add(r, roaring.And(u.few, &s.many.Bitmap))
	} else if s.many != nil {
		u.add(r, &s.many.Bitmap)
	} else if r.Spend(visitWork * len(s.few)) {
		u.writable(r).AddMany(s.few)
	}
}

// all returns the union, which is empty if nothing was added.
func (u *union) all() *roaring.Bitmap {
	if u.docs == nil {
		return roaring.New()
	}
	return u.docs
}
