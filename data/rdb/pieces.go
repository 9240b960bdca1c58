package rdb

import (
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// Limits keep a Reader from holding a large value in memory.
type Limits struct {
	// Piece is the size in bytes at which a string, hash, set or sorted set is divided.
	Piece int
	// Pager takes lists and streams. It becomes that of the Reader's keyspace.
	Pager keyspace.Pager
	// Reserve precedes a large allocation for what cannot be divided: one element, a JSON document, or the pending entries of
	// a consumer group. Its error ends the reading.
	Reserve func(bytes int64) error
}

const (
	// stringCopies is how many times a string may be in memory while it is decoded and used.
	stringCopies = 3
	// pendingMemory is what a pending entry of a stream takes while it is decoded.
	pendingMemory = 160
)

// Limit applies limits to all that follows. Only WalkPieces and LoadPieces divide values.
func (r *Reader) Limit(l Limits) {
	r.piece, r.d.in.reserver, r.d.ks.Config().Pager = l.Piece, l.Reserve, l.Pager
}

// reserve asks for memory, once the small requests have added up.
func (in *input) reserve(bytes uint64) error {
	if in.reserver == nil {
		return nil
	}
	if in.unreserved += bytes; in.unreserved < stringCopies*large.From {
		return nil
	}
	bytes, in.unreserved = in.unreserved, 0
	return in.reserver(int64(bytes))
}

// WalkPieces is Walk that divides large values. It does not notice an element that is in two pieces.
func (r *Reader) WalkPieces(fn func(db int, p keyspace.Piece) error) error {
	return r.read(func() {}, func(typ byte) error { return r.pieces(typ, fn) })
}

// LoadPieces is Select that loads only whole values. fn gets the pieces of the others.
func (r *Reader) LoadPieces(want func(db int, key []byte) bool, fn func(db int, p keyspace.Piece) error, loaded func() error) error {
	d := r.d
	load := func(db int, p keyspace.Piece) error {
		if p.Total > 0 {
			return fn(db, p)
		}
		return take(d.out, false)
	}
	return r.read(func() {}, func(typ byte) error {
		if !want(d.number, d.key) {
			return d.skipValue(typ)
		}
		if err := r.pieces(typ, load); err != nil {
			return err
		}
		d.ks.Reclaim()
		return loaded()
	})
}

// pieces decodes a value for fn. Each piece is the only key of d.out.
func (r *Reader) pieces(typ byte, fn func(db int, p keyspace.Piece) error) (err error) {
	d := r.d
	var p keyspace.Piece
	var total uint64
	switch {
	case r.piece == 0:
	case typ == typeString:
		total, err = d.in.longString(uint64(r.piece), d.maxString)
	case typ == typeHashExpiring:
		if p.FirstExpiry, err = d.millis(); err != nil {
			return err
		}
		fallthrough
	case typ == typeHash, typ == typeSet, typ == typeZSet2:
		if total, err = d.in.count(1); err == nil && total == 0 {
			err = errEmpty
		}
	}
	if err == nil && total == 0 {
		if err = d.value(typ); err == nil {
			err = fn(d.number, keyspace.Piece{Ref: d.out.Last()})
		}
	}
	for p.Total = int(total); err == nil && p.Offset < p.Total; d.out.Clear() {
		if err := d.piece(typ, p, r.piece); err != nil {
			return err
		}
		p.Ref = d.out.Last()
		n := p.Len()
		if n == p.Total {
			p.Total = 0
		}
		err = fn(d.number, p)
		p.Offset += n
	}
	return err
}

// longString reads the length of an uncompressed string, if that is above least and within most. Otherwise it reads nothing.
func (in *input) longString(least, most uint64) (uint64, error) {
	for have := 1; ; have++ {
		if err := in.fill(have); err != nil {
			return 0, err
		}
		s := skim{b: in.buf[in.pos:in.end]}
		switch n, encoding := s.lengthOrEncoding(); {
		case s.short:
		case encoding || n <= least || n > most:
			return 0, nil
		default:
			return in.length()
		}
	}
}

// piece decodes about size bytes of a value, from p.Offset on.
func (d *decoder) piece(typ byte, p keyspace.Piece, size int) error {
	left := p.Total - p.Offset
	var o keyspace.Object
	switch typ {
	case typeString:
		b, err := d.in.next(uint64(min(left, size)))
		if err == nil {
			d.out.AddString(d.key, b, d.expire)
		}
		return err
	case typeSet:
		o = d.out.NewSet()
	case typeZSet2:
		o = d.out.NewZSet()
	default:
		o = d.out.NewHash()
	}
	for ; left > 0 && (o.Len() == 0 || o.MemoryUsed() < int64(size)); left-- {
		if err := d.element(o, typ, uint64(p.FirstExpiry)); err != nil {
			return err
		}
	}
	return d.put(o)
}

// element adds the next element to a hash, set or sorted set.
func (d *decoder) element(o keyspace.Object, typ byte, earliest uint64) (err error) {
	var b []byte
	at := keyspace.NoExpire
	switch typ {
	case typeHash:
		b, err = d.pair()
	case typeHashExpiring:
		b, at, err = d.redisField(earliest)
	default:
		b, err = d.in.str(d.maxString)
	}
	if err != nil {
		return err
	}
	switch o := o.(type) {
	case *keyspace.Set:
		return addMember(o, b)
	case *keyspace.ZSet:
		d.field = large.Append(d.field[:0], b)
		score, err := d.binaryScore()
		if err != nil {
			return err
		}
		return addScored(o, d.field, score)
	case *keyspace.Hash:
		if !o.SetWithExpiry(d.field, b, at) {
			return fieldTwice(d.field)
		}
	}
	return nil
}

// WritePiece is Write for a value that comes in pieces.
func (w *RecordWriter) WritePiece(p keyspace.Piece) error {
	if p.Total == 0 {
		return w.Write(p.Ref)
	}
	e := &w.e
	begin := func(typ byte) {
		if p.Offset > 0 {
			return
		}
		e.expire = p.ExpireAt()
		if e.key(typ, p.Key()); typ == typeHashExpiring {
			e.out.uint64(uint64(p.FirstExpiry))
		}
		e.out.length(uint64(p.Total))
	}
	switch o := p.Object().(type) {
	case nil:
		begin(typeString)
		e.out.bytes(p.Str())
	case *keyspace.Set:
		begin(typeSet)
		e.members(o)
	case *keyspace.ZSet:
		begin(typeZSet2)
		e.scoredMembers(o)
	case *keyspace.Hash:
		if p.FirstExpiry > 0 {
			begin(typeHashExpiring)
			e.expiringFields(o, p.FirstExpiry)
		} else {
			begin(typeHash)
			e.fields(o)
		}
	}
	return e.out.flush()
}
