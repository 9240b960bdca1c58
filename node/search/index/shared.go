package index

import (
	"slices"

	"github.com/RoaringBitmap/roaring/v2"
)

// generations decides what must be copied before a write. Each part of an index records the
// generation in which it was made, and each view begins a new one.
type generations struct {
	current uint64
	views   int // that are open
}

// shared reports whether an open view may see a part that was made in generation born.
func (g *generations) shared(born uint64) bool { return g.views > 0 && born < g.current }

// docSet is a set of document IDs. A copy of the struct is a snapshot for a view.
type docSet struct {
	few  []uint32 // sorted; used until there are more than maxFew
	many *manyDocs
	born uint64
}

// manyDocs is a bitmap that knows when a copy of it would be much smaller.
type manyDocs struct {
	roaring.Bitmap
	count, peak uint32
	peaks       []peak // by block, if these are the documents of a common word
}

func (m *manyDocs) clone() *manyDocs {
	return &manyDocs{*m.Clone(), m.count, m.count, slices.Clone(m.peaks)}
}

// maxFew is about the number of IDs that take as much memory as an empty bitmap.
const maxFew = 48

func (s *docSet) own(g *generations) {
	if !g.shared(s.born) {
		return
	}
	if s.few, s.born = slices.Clone(s.few), g.current; s.many != nil {
		s.many = s.many.clone()
	}
}

// add reports whether id is new.
func (s *docSet) add(g *generations, id uint32) bool {
	if s.own(g); s.many == nil && len(s.few) == maxFew {
		s.few, s.many = nil, &manyDocs{*roaring.BitmapOf(s.few...), maxFew, maxFew, nil}
	}
	if s.many != nil {
		added := s.many.CheckedAdd(id)
		if added {
			s.many.count++
			s.many.peak = max(s.many.peak, s.many.count)
		}
		return added
	}
	i, found := slices.BinarySearch(s.few, id)
	if !found {
		s.few = slices.Insert(s.few, i, id)
	}
	return !found
}

// remove reports whether id was there.
func (s *docSet) remove(g *generations, id uint32) bool {
	if s.own(g); s.many != nil {
		if !s.many.CheckedRemove(id) {
			return false
		}
		if s.many.count--; s.many.count <= maxFew/2 {
			s.few, s.many = s.many.ToArray(), nil
		} else if s.many.count <= s.many.peak/2 {
			s.many = s.many.clone()
		}
		return true
	}
	i, found := slices.BinarySearch(s.few, id)
	if found {
		s.few = slices.Delete(s.few, i, i+1)
	}
	return found
}

func (s *docSet) len() int {
	if s.many != nil {
		return int(s.many.count)
	}
	return len(s.few)
}

func (s *docSet) empty() bool { return len(s.few) == 0 && s.many == nil }

// bitmap returns the set for reading only.
func (s *docSet) bitmap() *roaring.Bitmap {
	if s.many != nil {
		return &s.many.Bitmap
	}
	return roaring.BitmapOf(s.few...)
}

// docTable finds documents by ID. A copy of the struct is a snapshot for a view.
type docTable struct {
	chunks []*docChunk
	born   uint64
}

const chunkDocs = 511 // with born, a chunk has 4 KiB

type docChunk struct {
	docs [chunkDocs]*Doc
	born uint64
}

func (t *docTable) get(id uint32) *Doc { return t.chunks[id/chunkDocs].docs[id%chunkDocs] }

// set stores a document or nil. id is at most one beyond the highest so far.
func (t *docTable) set(g *generations, id uint32, d *Doc) {
	if g.shared(t.born) {
		t.chunks, t.born = slices.Clone(t.chunks), g.current
	}
	i := int(id / chunkDocs)
	if i == len(t.chunks) {
		t.chunks = append(t.chunks, &docChunk{born: g.current})
	} else if g.shared(t.chunks[i].born) {
		t.chunks[i] = &docChunk{docs: t.chunks[i].docs, born: g.current}
	}
	t.chunks[i].docs[id%chunkDocs] = d
}
