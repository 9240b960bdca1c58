package keyspace

import "github.com/redoubtdb/redoubt/internal/mem/large"

// StringForm is what a new string pretends to be when asked for its encoding.
type StringForm uint8

const (
	// FormAuto is a value as SET stores it: int, embstr or raw by content and length.
	FormAuto StringForm = iota
	// FormText is never int, as the result of INCRBYFLOAT.
	FormText
	// FormRaw is raw at any length, as the result of BITOP or PFADD.
	FormRaw
)

func (f StringForm) flags() uint8 {
	switch f {
	case FormText:
		return flagText
	case FormRaw:
		return flagRaw
	}
	return 0
}

// SetString stores a string in the place of any value and removes the expiry.
func (db *DB) SetString(key, val []byte) {
	hash, slot := db.find(key)
	db.setString(hash, slot, key, val, NoExpire, 0)
}

// SetStringKeepExpire is SetString, but keeps the expiry that key has.
func (db *DB) SetStringKeepExpire(key, val []byte, form StringForm) {
	hash, slot := db.find(key)
	at := NoExpire
	if slot != nil {
		at = (*slot).expireAt()
	}
	db.setString(hash, slot, key, val, at, form.flags())
}

// SetStringExpireAt is SetString with a new expiry in unix milliseconds (or
// NoExpire) and a form.
func (db *DB) SetStringExpireAt(key, val []byte, atMs int64, form StringForm) {
	hash, slot := db.find(key)
	db.setString(hash, slot, key, val, atMs, form.flags())
}

// AdoptString is SetString with a form for a value that was made for this: it may
// become part of the database, and the caller must not use it any more.
func (db *DB) AdoptString(key, val []byte, form StringForm) {
	if len(val) <= inlineMax {
		db.SetStringExpireAt(key, val, NoExpire, form)
		return
	}
	s := newBigString(&db.ks.detached, form.flags(), 0)
	s.b = val
	s.setKey(key)
	s.setUsage(db.ks.fresh())
	s.settle(s.weigh())
	db.put(&s.header)
}

func (db *DB) setString(hash uint64, slot **header, key, val []byte, at int64, flags uint8) {
	if slot == nil || !db.overwriteString(hash, *slot, val, at, flags) {
		db.putAt(hash, slot, db.newString(flags, key, val, at))
	} else if !db.ks.cfg.LFU {
		(*slot).setUsage(db.ks.seconds)
	}
}

// overwriteString changes a string in place, and reports whether that was possible.
func (db *DB) overwriteString(hash uint64, h *header, val []byte, at int64, flags uint8) bool {
	switch {
	case h.typ() != TypeString:
	case !h.boxed() && len(val) <= inlineMax && h.fitsInPlace(len(val), at):
		db.recordWillChange(hash, h)
		db.indexExpire(hash, h, at)
		copy(h.setTail(flags, h.keyEnd(), len(val), at), val)
		return true
	case h.boxed() && db.ks.recording == nil && h.bigString().overwrite(val, flags): // an undo log needs the old bytes
		db.indexExpire(hash, h, at)
		h.box().setExpire(at)
		return true
	}
	return false
}

// newString makes a record of a string for the database, in the form its length asks for: a
// short one is in the arena, if there is one, unless its key is too long for that.
func (db *DB) newString(flags uint8, key, val []byte, at int64) *header {
	var h *header
	if inlineFits(db.arena, key, len(val), at) {
		h = newInlineIn(db.arena, flags, key, len(val), at)
		copy(h.str(), val)
	} else {
		h = boxString(&db.ks.detached, flags, key, val, at)
	}
	h.setUsage(db.ks.fresh())
	return h
}

// copyString is newString with the value and expiry of h. Both have the same bytes, if those are large, until
// one is changed.
func (db *DB) copyString(key []byte, h *header) *header {
	val := h.str()
	large.Share(val)
	defer large.Unshare(val)
	c := db.newString(h.flags, key, val, h.expireAt())
	if len(val) >= large.From {
		h.flags |= flagTwin
		c.flags |= flagTwin
	}
	return c
}

// copyField is newField of another one, with which it has in common what is large.
func copyField(home *account, r *header) *header {
	if r.boxed() {
		large.Share(r.keyBytes())
		defer large.Unshare(r.keyBytes())
		large.Share(r.str())
		defer large.Unshare(r.str())
	}
	return newExpiringField(home, r.keyBytes(), r.str(), r.expireAt())
}

// packs tells whether an element of n bytes may be in a compact form with a limit. A large one never is,
// as elements are moved about there.
func packs(n, limit int) bool { return n <= limit && n < large.From }

// newField makes a record of a field of a hash, or of a member.
func newField(home *account, field, val []byte) *header {
	return newExpiringField(home, field, val, NoExpire)
}

func newExpiringField(home *account, field, val []byte, at int64) *header {
	if len(val) > inlineMax || len(field) >= large.From {
		return boxString(home, 0, field, val, at)
	}
	if len(val) == 0 && at == NoExpire {
		return newBare(0, field)
	}
	h := newInline(0, field, len(val), at)
	copy(h.str(), val)
	return h
}

func boxString(home *account, flags uint8, key, val []byte, at int64) *header {
	s := newBigString(home, flags, 0)
	s.b = large.Keep(val, allocSize(len(val)))
	s.setKey(key)
	s.settle(s.weigh())
	s.setExpire(at)
	return &s.header
}

// indexExpire puts a record that is about to be given the expiry at into the
// index of expiries, or out of it.
func (db *DB) indexExpire(hash uint64, h *header, at int64) {
	switch had := h.hasExpire(); {
	case had && at == NoExpire:
		db.removeExpiring(hash, h)
	case !had && at != NoExpire:
		db.insertExpiring(hash, h)
	}
	if at != NoExpire {
		db.noteExpiry(hash, at)
	}
}

// AppendString adds tail to the string at key, or stores it as a new one, and
// returns the new length in bytes. The caller has checked the limit of a string's
// length. ErrWrongType when key holds another type.
func (db *DB) AppendString(key, tail []byte) (int, error) {
	hash, slot := db.find(key)
	if slot == nil {
		db.setString(hash, nil, key, tail, NoExpire, 0)
		return len(tail), nil
	}
	if (*slot).typ() != TypeString {
		return 0, ErrWrongType
	}
	old := len((*slot).str())
	v := db.growString(hash, slot, old+len(tail))
	large.Copy(v[old:], tail)
	return len(v), nil
}

// SetRange overwrites the string at key from off on, which grows with zero bytes
// as needed, and returns the new length. An empty val changes nothing. The caller has
// checked off and the limit of a string's length. ErrWrongType as AppendString.
func (db *DB) SetRange(key []byte, off int, val []byte) (int, error) {
	if len(val) == 0 {
		ref, ok := db.Lookup(key)
		switch {
		case !ok:
			return 0, nil
		case ref.Type() != TypeString:
			return 0, ErrWrongType
		}
		return len(ref.Str()), nil
	}
	p, err := db.PatchString(key, off+len(val))
	if err != nil {
		return 0, err
	}
	p.WillWrite(off, off+len(val))
	large.Copy(p.Bytes[off:], val)
	return len(p.Bytes), nil
}

// StringForWrite returns the string at key to be changed in place, made when absent
// and grown with zero bytes to at least size bytes. The slice is good until the next
// mutation. The string is raw from now on, its expiry stays. ErrWrongType as
// AppendString.
func (db *DB) StringForWrite(key []byte, size int) ([]byte, error) {
	p, err := db.PatchString(key, size)
	if p.long != nil {
		p.WillWrite(0, len(p.Bytes))
		p.long.cover()
	}
	return p.Bytes, err
}

// StringPatch is a string of which parts are changed in place.
type StringPatch struct {
	Bytes []byte
	long  *bigString // nil for a string that was inline, which an undo log copies whole
}

// WillWrite must precede a change of Bytes[from:to].
func (p StringPatch) WillWrite(from, to int) {
	if p.long != nil && p.long.undo() != nil {
		p.long.undo().saveBytes(p.Bytes[from:to])
	}
}

// PatchString is StringForWrite for a caller that announces which bytes it changes, so that an undo log copies only those.
func (db *DB) PatchString(key []byte, size int) (p StringPatch, err error) {
	hash, slot := db.find(key)
	if slot == nil {
		db.setString(hash, nil, key, nil, NoExpire, flagRaw)
		_, slot = db.find(key)
	}
	if (*slot).typ() != TypeString {
		return p, ErrWrongType
	}
	if h := *slot; h.boxed() {
		p.long = h.bigString()
		p.long.willChange()
		p.long.own()
	}
	p.Bytes = db.growString(hash, slot, max(size, len((*slot).str())))
	return p, nil
}

// growString sets the length of the string in slot to n, which is not shorter, and
// marks it raw. New bytes are zero.
func (db *DB) growString(hash uint64, slot **header, n int) []byte {
	h := *slot
	at := h.expireAt()
	if h.boxed() {
		s := h.bigString()
		s.willChange()
		s.flags = s.flags&^flagText | flagRaw
		s.grow(n)
		return s.b
	}
	if n <= inlineMax && h.fitsInPlace(n, at) {
		db.recordWillChange(hash, h)
		return h.resize(flagRaw, n, at)
	}
	if inlineFits(db.arena, h.keyBytes(), n, at) {
		c := newInlineIn(db.arena, flagRaw, h.keyBytes(), n, at)
		v := c.str()
		clear(v[copy(v, h.str()):])
		c.setUsage(h.usage())
		db.swapRecord(hash, slot, c)
		return v
	}
	s := newBigString(&db.ks.detached, flagRaw, 0)
	s.b = h.str()
	s.grow(n)
	s.setKey(h.keyBytes())
	s.setExpire(at)
	s.setUsage(h.usage())
	db.swapRecord(hash, slot, &s.header)
	return s.b
}
