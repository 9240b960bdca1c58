package keyspace

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// A Piece is a key with a part of its value: some bytes of a string, or some elements of a hash, set or sorted set.
// The pieces of a value follow each other, and none is empty. A Piece without a Total is a whole value of any type.
type Piece struct {
	Ref
	// Offset is the number of bytes or elements in the earlier pieces, and Total that in all.
	Offset, Total int
	// FirstExpiry is Hash.FirstExpiry of the whole value, or 0 if no field expires.
	FirstExpiry int64
}

// Len is the number of its bytes or elements.
func (p Piece) Len() int {
	if p.Type() == TypeString {
		return len(p.Str())
	}
	return p.Object().Len()
}

// Last reports whether the piece completes its value.
func (p Piece) Last() bool { return p.Total == 0 || p.Offset+p.Len() == p.Total }

// AddPiece adds a key of a database, or one piece of its value. It keeps no reference to it.
func (g *Digester) AddPiece(db int, p Piece) {
	if g.d == nil {
		g.d = newDigester()
	}
	switch d := g.d; {
	case p.Total == 0:
		g.sum.add(d.record(db, p.h))
	case p.Type() == TypeString:
		if p.Offset == 0 {
			d.h.Reset()
			d.h.Write(binary.LittleEndian.AppendUint64(d.head(db, p.h), uint64(len(p.Key()))))
			d.h.Write(p.Key())
		}
		if d.h.Write(p.Str()); p.Last() {
			g.sum.add([digestSize]byte(d.h.Sum(nil)))
		}
	default:
		if g.elements.add(d.content(p.h)); p.Last() {
			content := g.elements.digest()
			g.sum.add(d.sum(db, p.h, content[:]))
			g.elements = sum{}
		}
	}
}

// AddPiece is Add for a value that comes in pieces.
func (t *Tallier) AddPiece(db int, p Piece) {
	defer t.finish()
	if p.Offset == 0 {
		t.value = t.c.addName(db, p.h)
	}
	if p.Total == 0 || p.Type() != TypeString {
		t.value.addValue(p.h)
		return
	}
	if p.Offset == 0 {
		t.text = xxhash.New()
	}
	if _, _ = t.text.Write(p.Str()); p.Last() { // never fails
		h := t.value.key
		if p.Total >= large.From { // see extend
			h = mix(h, uint64(p.Total))
			*t.value.sum += h
		}
		*t.value.sum += mix(h, t.text.Sum64())
	}
}
