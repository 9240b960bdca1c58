package keyspace

import (
	"unsafe"

	"github.com/redoubtdb/redoubt/internal/mem/heapmove"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// Object is a value that is not a string. Every implementation lives in this
// package and begins with a box, because records, accounting and digests must
// know it. An object is in at most one database, under one key.
type Object interface {
	// Type is the value's type.
	Type() Type
	// Encoding is what OBJECT ENCODING says for such a value: of redis-server 7.0,
	// for sets of 7.2, which has a compact form for small ones.
	Encoding() string
	// Len is the number of elements.
	Len() int
	// MemoryUsed estimates the bytes the value occupies.
	MemoryUsed() int64

	base() *box
	// reckon brings the accounts up to date with the value's size.
	reckon()
	// clone is a deep copy that is in no database, with no key and no expiry.
	clone(home *account) Object
	// defragment is the walk of package heapmove over everything but the box.
	defragment(m *heapmove.Mover)
	// content digests the logical value, whatever its encoding.
	content(d *digester) [digestSize]byte
	// redisContent mixes the value into d as DEBUG DIGEST does.
	redisContent(d *redisDigest)
}

func (b *box) base() *box { return b }

// Type is the type of the value.
func (b *box) Type() Type { return b.typ }

// MemoryUsed estimates the bytes the value occupies, its key included.
func (b *box) MemoryUsed() int64 { return b.size }

// settle makes the owner's account agree with a new size of the object.
func (b *box) settle(size int64) {
	if b.state&viewing != 0 { // its record is accounted for
		return
	}
	if b.hashSlot != 0 {
		b.store().slots.use(int(b.hashSlot-1), 0, size-b.size)
	}
	b.home.mem += size - b.size
	b.size = size
}

// moveTo hands the object over to another owner's account.
func (b *box) moveTo(home *account) {
	b.home.mem -= b.size
	b.home = home
	b.home.mem += b.size
}

// setKey names the object. Slices of the old key stay intact.
func (b *box) setKey(key []byte) {
	size := b.size - int64(allocSize(len(b.key)))
	b.key = keepName(key)
	b.settle(size + int64(allocSize(len(b.key))))
}

func (b *box) setExpire(at int64) {
	if at == NoExpire {
		b.flags &^= flagExpire
		return
	}
	b.flags |= flagExpire
	b.expire = at
}

func newBigString(home *account, flags uint8, size int) *bigString {
	s := &bigString{box: box{header: header{flags: flagBoxed | flags&formFlags}, typ: TypeString, home: home}}
	s.b = large.Make(size, size)
	s.settle(s.weigh())
	return s
}

func (s *bigString) weigh() int64 {
	return int64(allocSize(int(unsafe.Sizeof(*s))) + allocSize(cap(s.b)) + allocSize(len(s.key)))
}

// growStep is where doubling a string that is appended to ends; Redis's limit too.
const growStep = 1 << 20

// grow sets the length to n, which is not shorter, and new bytes are zero: a string
// is never cut in place, so unused capacity still is. It leaves room to grow further,
// so that a run of appends costs a constant time a byte.
func (s *bigString) grow(n int) {
	if n <= cap(s.b) {
		s.b = s.b[:n]
		return
	}
	b := large.Make(n, allocSize(n+min(n, growStep)))
	large.Copy(b, s.b)
	s.b, s.flags = b, s.flags&^flagTwin
	s.cover()
	s.settle(s.weigh())
}

// overwrite replaces the bytes in place, and reports whether that was possible: val has their
// allocation class, and is too short to be shared.
func (s *bigString) overwrite(val []byte, flags uint8) bool {
	if len(val) <= inlineMax || cap(s.b) >= large.From || allocSize(len(val)) != cap(s.b) {
		return false
	}
	clear(s.b[min(len(val), len(s.b)):]) // see grow
	s.b, s.flags = append(s.b[:0], val...), s.flags&^formFlags|flags
	return true
}

// own makes the string's bytes its own, so that they can be changed: the log may not have
// them yet, or a client not its reply, or they are those of a copy.
func (s *bigString) own() {
	if s.flags&flagTwin != 0 || large.Shared(s.b) {
		s.b, s.flags = large.Clone(s.b, cap(s.b)), s.flags&^flagTwin
		s.cover()
	}
}
