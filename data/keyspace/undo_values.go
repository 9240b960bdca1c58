package keyspace

import (
	"slices"

	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// valueLog is the part of an Undo for long strings, hashes, sets and JSON documents.
//
// The willChange method of each type records the value's image at its first change. It returns the log if the change
// needs steps as well, and otherwise nil.
type valueLog struct {
	patches stack[patchStep]
	members stack[memberStep]
	strings stack[stringImage]
	hashes  stack[hashImage]
	sets    stack[setImage]
	// inserted is the size of what was put into lists, documents and claim indexes, less what retain has counted.
	inserted int
}

// retain counts a removed part of such a value, as far as that may be newer than the log.
func (u *Undo) retain(bytes int) {
	bytes = min(bytes, u.inserted)
	u.inserted -= bytes
	u.bytes += int64(bytes)
}

// patchStep restores bytes that were overwritten.
type patchStep struct{ place, was []byte }

func (p patchStep) revert(*Undo) { large.Copy(p.place, p.was) }

func (u *Undo) saveBytes(b []byte) {
	if len(b) > 0 {
		u.reserve(len(b))
		pushStep(u, &u.patches, patchStep{b, u.copyOf(b)})
	}
}

// saveImage marks a value whose image is about to be recorded. A compact one is copied, and needs no more steps.
func (u *Undo) saveImage(b *box, compact bool, packed []byte) {
	if compact {
		u.saveBytes(packed)
		u.mark(b, covered)
	}
	u.mark(b, existing|imaged)
}

type stringImage struct {
	s     *bigString
	b     []byte
	flags uint8
}

func (s *bigString) willChange() {
	if u := s.undo(); u != nil && s.state&imaged == 0 {
		u.mark(&s.box, existing|imaged)
		pushStep(u, &u.strings, stringImage{s, s.b, s.flags})
	}
}

func (im stringImage) revert(*Undo) {
	const flags = formFlags | flagTwin
	s := im.s
	s.b, s.flags = im.b, s.flags&^flags|im.flags&flags
	clear(s.b[len(s.b):cap(s.b)]) // see bigString.grow
	s.settle(s.weigh())
}

// memberStep reverts adding (removed is nil), removing (added is nil) or replacing a record of a value's table.
type memberStep struct {
	fields         *fields
	removed, added *header
}

// saveMember records a memberStep. u may be nil.
func (u *Undo) saveMember(f *fields, removed, added *header) {
	if u != nil {
		pushStep(u, &u.members, memberStep{f, removed, added})
	}
}

func (m memberStep) revert(*Undo) {
	switch seed := m.fields.cfg.HashSeed; {
	case m.removed == nil:
		m.fields.remove(seed.hash(m.added.keyBytes()), m.added)
	case m.added == nil:
		m.fields.insert(seed, seed.hash(m.removed.keyBytes()), m.removed)
	default:
		m.fields.replace(seed.hash(m.added.keyBytes()), m.added, m.removed)
	}
}

// fieldsImage is the part of an image for the table form. It is zero for a compact form.
type fieldsImage struct {
	fields *fields
	mem    int64
	shape  tableShape
}

func (f *fields) image() fieldsImage {
	if f == nil {
		return fieldsImage{}
	}
	return fieldsImage{f, f.mem, f.shape()}
}

func (im fieldsImage) restored() *fields {
	if f := im.fields; f != nil {
		f.mem = im.mem
		f.reshape(f.cfg.HashSeed, im.shape)
	}
	return im.fields
}

type hashImage struct {
	h      *Hash
	packed []byte
	pairs  int32
	flags  uint8
	fields fieldsImage
	times  *fieldTimes
}

func (h *Hash) willChange() *Undo {
	h.open()
	u := h.undo()
	if u == nil || h.state&imaged != 0 {
		return u
	}
	u.saveImage(&h.box, h.fields == nil, h.packed)
	im := hashImage{h, h.packed, h.pairs, h.flags, h.fields.image(), nil}
	if h.times != nil {
		times := *h.times
		times.packed = withCapacity(slices.Clone(times.packed), cap(times.packed))
		im.times = &times
		u.bytes += (&fieldTimes{packed: times.packed}).memory()
	}
	pushStep(u, &u.hashes, im)
	return h.undo()
}

func (im hashImage) revert(*Undo) {
	h, s := im.h, im.h.store()
	if s != nil && h.times != nil {
		s.countExpiringHash(&h.header, -1)
	}
	h.packed, h.pairs, h.fields, h.times = im.packed, im.pairs, im.fields.restored(), im.times
	h.setLong(im.flags)
	if s != nil && h.times != nil {
		s.countExpiringHash(&h.header, 1)
	}
	h.reckon()
}

type setImage struct {
	s       *Set
	packed  []byte
	n       uint32
	width   uint8
	members fieldsImage
}

func (s *Set) willChange() *Undo {
	s.open()
	u := s.undo()
	if u == nil || s.state&imaged != 0 {
		return u
	}
	u.saveImage(&s.box, s.members == nil, s.packed)
	pushStep(u, &u.sets, setImage{s, s.packed, s.n, s.width, s.members.image()})
	return s.undo()
}

func (im setImage) revert(*Undo) {
	s := im.s
	s.packed, s.n, s.width, s.members = im.packed, im.n, im.width, im.members.restored()
	s.reckon()
}

func (j *JSON) willChange() *Undo {
	u := j.undo()
	if u != nil && j.state&imaged == 0 {
		root := j.root
		u.mark(&j.box, existing|imaged)
		u.add(func() {
			j.root = root
			j.reckon()
		}, 0)
	}
	return u
}

// jsonLog is an Undo as a jsondoc.Log.
type jsonLog struct{ u *Undo }

func (l jsonLog) Reserve(bytes int)            { l.u.reserve(bytes) }
func (l jsonLog) Add(revert func(), bytes int) { l.u.add(revert, bytes) }

func (l jsonLog) Replaced(removed, inserted int) {
	l.u.retain(removed)
	l.u.inserted += inserted
}
