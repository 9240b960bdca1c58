package keyspace

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash"
	"math"
	"sync"

	"github.com/redoubtdb/redoubt/data/shortsha"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

const digestSize = sha256.Size

// Digest is the logical state of a keyspace, or a part of it: equal if and only if
// the states are equal. The zero Digest is that of no keys.
type Digest [digestSize]byte

// String is the digest in hexadecimal.
func (d Digest) String() string { return hex.EncodeToString(d[:]) }

// sum is a multiset of digests: addition in four lanes modulo 2^64. Unlike
// exclusive-or, equal elements do not cancel out.
type sum [digestSize / 8]uint64

func (s *sum) add(d [digestSize]byte) {
	for i := range s {
		s[i] += binary.LittleEndian.Uint64(d[8*i:])
	}
}

func (s *sum) digest() (d [digestSize]byte) {
	for i, lane := range s {
		binary.LittleEndian.PutUint64(d[8*i:], lane)
	}
	return d
}

// digester hashes keys and elements. Every part is preceded by its length.
type digester struct {
	h     hash.Hash
	buf   []byte
	short shortsha.Batch // elements that addPair has not added yet
	views spareBoxes

	work  int         // bytes since goOn was asked
	goOn  func() bool // nil: nobody is asked
	ended bool        // it said no
}

// digestStep is how many bytes DigestInSteps hashes between two questions.
const digestStep = 256 << 10

// step counts work that is about to be done.
func (d *digester) step(bytes int) {
	if d.work += bytes; d.work >= digestStep && d.goOn != nil && !d.ended {
		d.work = 0
		d.ended = !d.goOn()
	}
}

func newDigester() *digester { return &digester{h: sha256.New()} }

// DigestInSteps is Digest on one processor, for data that others want to read meanwhile: goOn is called
// between steps of some hundred KiB. Nobody may change the data before the end. Once goOn
// answers false it ends soon, and what it returns is of no use.
func (ks *Keyspace) DigestInSteps(goOn func() bool) Digest {
	var s sum
	d := newDigester()
	d.goOn = goOn
	for _, db := range ks.dbs {
		db.each(hidden, func(h *header) bool {
			s.add(d.record(db.id, h))
			return !d.ended
		})
	}
	d.besideKeys(ks, &s)
	return s.digest()
}

// KeyDigest is the part of Keyspace.Digest that key contributes, false when it is
// absent. It tells two states' differing keys.
func (db *DB) KeyDigest(key []byte) (Digest, bool) {
	ref, ok := db.Lookup(key)
	if !ok {
		return Digest{}, false
	}
	d := keyDigesters.Get().(*digester)
	defer keyDigesters.Put(d)
	return d.record(db.id, ref.h), true
}

// keyDigesters are reused, because allocating a digester takes longer than hashing a small key.
var keyDigesters = sync.Pool{New: func() any { return newDigester() }}

func (d *digester) record(db int, h *header) [digestSize]byte {
	if h.typ() == TypeString {
		return d.sum(db, h, h.str())
	}
	content := d.content(h)
	return d.sum(db, h, content[:])
}

// content digests a value that is no string, without allocating a view.
func (d *digester) content(h *header) [digestSize]byte {
	if h.boxed() {
		return h.object().content(d)
	}
	b := d.views.of(h.typ())
	b.view(nil, h)
	defer b.clear()
	return b.object().content(d)
}

// besideKeys adds what belongs to no database.
func (d *digester) besideKeys(ks *Keyspace, s *sum) {
	for name, code := range ks.libraries.All() {
		s.add(d.library(name, code))
	}
	if ks.importing != nil {
		s.add(d.importing(ks.importing))
	}
}

// libraryMark is where the number of a database is with keys.
const libraryMark = math.MaxUint32

func (d *digester) library(name, code string) [digestSize]byte {
	return d.finish(binary.LittleEndian.AppendUint32(d.buf[:0], libraryMark), []byte(name), []byte(code))
}

func (d *digester) sum(db int, h *header, value []byte) [digestSize]byte {
	return d.finish(d.head(db, h), h.keyBytes(), value)
}

// head is what precedes a key's name and value.
func (d *digester) head(db int, h *header) []byte {
	b := binary.LittleEndian.AppendUint32(d.buf[:0], uint32(db))
	b = append(b, byte(h.typ()))
	return binary.LittleEndian.AppendUint64(b, uint64(h.expireAt()))
}

// addPair adds the digest of two strings to s, an element of an unordered value. After the last
// one comes flush.
func (d *digester) addPair(s *sum, a, b []byte) {
	size := 8 + len(a) + len(b)
	if size > shortsha.Longest {
		s.add(d.finish(d.buf[:0], a, b))
		return
	}
	if d.short.Full() {
		d.flush(s)
	}
	m := d.short.Add(size)
	binary.LittleEndian.PutUint64(m, uint64(len(a)))
	copy(m[8+copy(m[8:], a):], b)
}

// expiryMark is where the length of its name is with a field that has no expiry.
const expiryMark = math.MaxUint64

// addField is addPair of a field of a hash.
func (d *digester) addField(s *sum, field, value []byte, at int64) {
	if at == NoExpire {
		d.addPair(s, field, value)
		return
	}
	head := binary.LittleEndian.AppendUint64(d.buf[:0], expiryMark)
	s.add(d.finish(binary.LittleEndian.AppendUint64(head, uint64(at)), field, value))
}

// flush adds the elements that addPair has kept back.
func (d *digester) flush(s *sum) {
	sums := d.short.Sums()
	d.step(len(sums) * sha256.BlockSize)
	w, x, y, z := s[0], s[1], s[2], s[3] // in registers
	for i := range sums {
		w += binary.LittleEndian.Uint64(sums[i][0:])
		x += binary.LittleEndian.Uint64(sums[i][8:])
		y += binary.LittleEndian.Uint64(sums[i][16:])
		z += binary.LittleEndian.Uint64(sums[i][24:])
	}
	*s = sum{w, x, y, z}
}

// finish hashes head, the length of a, a and b.
func (d *digester) finish(head, a, b []byte) [digestSize]byte {
	d.step(len(head) + len(a) + len(b) + digestSize)
	head = binary.LittleEndian.AppendUint64(head, uint64(len(a)))
	head = large.Append(large.Grow(head, len(a)+inlineMax), a)
	if len(b) > inlineMax {
		d.buf = head
		return d.long(b)
	}
	d.buf = append(head, b...)
	return sha256.Sum256(d.buf)
}

// long hashes what is in buf and then b, which is not worth a copy.
func (d *digester) long(b []byte) (out [digestSize]byte) {
	d.h.Reset()
	d.h.Write(d.buf)
	d.h.Write(b)
	d.h.Sum(out[:0])
	return out
}

func (z *ZSet) content(d *digester) [digestSize]byte {
	var s sum
	z.digestRange(d, 0, z.Len(), &s)
	return s.digest()
}

// digestRange adds count members to s, from a rank on.
func (z *ZSet) digestRange(d *digester, rank, count int, s *sum) {
	var text [scoreSize]byte
	z.Range(rank, count, func(member []byte, score float64) bool {
		binary.LittleEndian.PutUint64(text[:], math.Float64bits(score))
		d.addPair(s, member, text[:])
		return true
	})
	d.flush(s)
}

func (h *Hash) content(d *digester) [digestSize]byte {
	var s sum
	h.EachWithExpiry(func(field, value []byte, at int64) bool {
		d.addField(&s, field, value, at)
		return true
	})
	d.flush(&s)
	return s.digest()
}

func (s *Set) content(d *digester) [digestSize]byte {
	var all sum
	s.Each(func(member []byte) bool {
		d.addPair(&all, member, nil)
		return true
	})
	d.flush(&all)
	return all.digest()
}

func (l *List) content(d *digester) [digestSize]byte {
	it := l.Iterate(true)
	b := d.buf[:0]
	d.h.Reset()
	for e, ok := it.Next(); ok; e, ok = it.Next() {
		b = binary.LittleEndian.AppendUint64(b, uint64(len(e)))
		b = large.Append(b, e)
		if len(b) > inlineMax {
			d.step(len(b))
			d.h.Write(b)
			b = b[:0]
		}
	}
	d.h.Write(b)
	d.buf = b[:0]
	var out [digestSize]byte
	d.h.Sum(out[:0])
	return out
}
