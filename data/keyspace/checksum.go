package keyspace

import (
	"math/bits"
	"slices"
	"sort"

	"github.com/cespare/xxhash/v2"

	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// Checksum computes a checksum of the keys in some hash slots as they were when it began, in bounded steps
// between which the keys may change. A key or element that is about to change is added first. Only
// a large string and the containers of a JSON document are copied instead.
//
// The result is a sum over keys and elements, so it depends neither on their order in tables nor on encodings. It
// covers what Digest does, except for the order of released stream entries. Nodes of different versions compare
// it, so it must never change. A flush makes the result meaningless, see Void.
type Checksum struct {
	ks    *Keyspace // nil in a Tallier
	tally Tally     // nil: everything is added to sum
	void  error
	sum   uint64
	work  int // bytes hashed so far, plus elementWork for each string

	// What is left to add.
	keys    []*keyReader
	values  []*box // each has a reader in Keyspace.readers, unless that has finished early
	strings []*largeString

	added, total int // keys
	largest      int64
	retained     int64 // bytes that only the readers of values need
	unhashed     int64 // bytes left of strings
}

// elementWork is the cost of reaching a key or an element, as a number of bytes that could be hashed instead.
const elementWork = 256

// BeginChecksum starts a Checksum, hidden keys included. It takes constant time for each database. The caller closes it.
func (ks *Keyspace) BeginChecksum(slots slot.Set) *Checksum {
	ks.divideBySlot()
	c := &Checksum{ks: ks}
	c.readKeys(slots)
	return c
}

// readKeys gives a reader to each database that has keys.
func (c *Checksum) readKeys(slots slot.Set) {
	var spans []span
	for _, r := range slots.Ranges() {
		spans = append(spans, span{Range: r})
	}
	for _, db := range c.ks.dbs {
		if keys := db.Stored().Len(); keys > 0 {
			r := &keyReader{c: c, db: db.id, store: db.store, unread: slices.Clone(spans)}
			c.keys, db.readers, c.total = append(c.keys, r), append(db.readers, r), c.total+keys
		}
	}
}

// Step does about as much work as hashing the given number of bytes, and returns the result once it is complete.
func (c *Checksum) Step(work int) (sum uint64, done bool) {
	for limit := c.work + work; c.work < limit; c.work++ {
		switch {
		case len(c.strings) > 0:
			if s := c.strings[0]; !s.read(c, limit) {
				large.Unshare(s.all)
				c.strings[0], c.strings = nil, c.strings[1:]
			}
		case len(c.values) > 0:
			if b := c.values[0]; !c.reads(b) || !b.reader().read(limit) {
				c.release(b)
				c.values[0], c.values = nil, c.values[1:]
			}
		case len(c.keys) > 0:
			c.retained = 0
			if r := c.keys[0]; !r.read() {
				r.close()
				c.keys[0], c.keys = nil, c.keys[1:]
			}
		default:
			return c.sum, true
		}
	}
	return 0, false
}

// Close ends the Checksum, complete or not.
func (c *Checksum) Close() {
	for _, r := range c.keys {
		r.close()
	}
	for _, b := range c.values {
		c.release(b)
	}
	for _, s := range c.strings {
		large.Unshare(s.all)
	}
	c.keys, c.values, c.strings = nil, nil, nil
}

// mix extends a hash by some numbers.
func mix(h uint64, numbers ...uint64) uint64 {
	for _, n := range numbers {
		h = (h+1)*0x9e3779b97f4a7c15 + n
		h = (h ^ h>>30) * 0xbf58476d1ce4e5b9 // the finalizer of SplitMix64
		h = (h ^ h>>27) * 0x94d049bb133111eb
		h ^= h >> 31
	}
	return h
}

// extend extends a hash by a string. A large string contributes only its length, and is added to the sum in later steps.
func (v valueSum) extend(h uint64, s []byte) uint64 {
	c := v.c
	if len(s) < large.From {
		c.work += elementWork + len(s)
		return mix(h, xxhash.Sum64(s))
	}
	h = mix(h, uint64(len(s)))
	large.Share(s)
	c.unhashed += int64(len(s))
	c.strings = append(c.strings, &largeString{sum: v.sum, prefix: h, all: s, rest: s, hash: xxhash.New()})
	return h
}

// largeString is a string that takes several steps. It is shared, so it does not change meanwhile.
type largeString struct {
	sum       *uint64
	prefix    uint64
	all, rest []byte
	hash      *xxhash.Digest
}

func (s *largeString) read(c *Checksum, limit int) (more bool) {
	n := min(len(s.rest), limit-c.work)
	_, _ = s.hash.Write(s.rest[:n]) // never fails
	c.unhashed -= int64(n)
	if s.rest, c.work = s.rest[n:], c.work+n; len(s.rest) > 0 {
		return true
	}
	*s.sum += mix(s.prefix, s.hash.Sum64())
	return false
}

// passed reports whether an unfinished scan of a table has passed a hash. See the package comment.
func passed(cursor, hash uint64) bool { return bits.Reverse64(hash) < bits.Reverse64(cursor) }

// span is a range of slots whose keys have been read up to a cursor.
type span struct {
	slot.Range
	cursor uint64
}

// keyReader adds each key of one database to a Checksum, once.
type keyReader struct {
	c      *Checksum
	db     int // the number that the store had at the start
	store  *store
	unread []span     // in order
	early  earlySlots // the keys in unread that were added, or found absent, out of turn
}

func (r *keyReader) close() {
	r.store.readers = slices.DeleteFunc(r.store.readers, func(other *keyReader) bool { return other == r })
}

// slotOf is the slot of a key's hash. A store that is not divided has all keys in the first.
func (s *store) slotOf(hash uint64) int {
	if !s.bySlot {
		return 0
	}
	return slotOf(hash)
}

// read adds the keys of about one bucket.
func (r *keyReader) read() (more bool) {
	s := r.store
	if len(r.unread) == 0 {
		return false
	}
	first, t := r.unread[0], &s.keys
	if s.slots != nil {
		p := s.slots.partOf(first.First)
		if t = &p.tables[allKeys]; first.Last > p.Last {
			first.Last, r.unread[0].First = p.Last, p.Last+1
			r.unread = slices.Insert(r.unread, 0, first)
		}
	}
	r.c.work += elementWork
	r.unread[0].cursor = t.scan(first.cursor, 1, func(h *header) {
		hash := s.hash(h.keyBytes())
		at := s.slotOf(hash)
		due := at >= first.First && at <= first.Last && !passed(first.cursor, hash) && !r.early.of(at).has(hash)
		// A key whose name is damaged is not where its hash says, so it has no other turn.
		if due || r.c.tally != nil && s.keysOf(hash).find(hash, h.keyBytes()) == nil {
			r.c.addKey(r.db, h)
		} else {
			r.c.work += elementWork
		}
	})
	if r.unread[0].cursor == 0 {
		r.unread = r.unread[1:]
	}
	return true
}

// sharedCellMask bounds the cells of a slot that shares its table with others.
const sharedCellMask = 127

// readEarly lets the running checksums add a key before it can change.
func (s *store) readEarly(hash uint64) {
	at := s.slotOf(hash)
	for _, r := range s.readers {
		cells := r.early.of(at)
		if cells.has(hash) {
			continue
		}
		i := sort.Search(len(r.unread), func(i int) bool { return r.unread[i].Last >= at })
		if i == len(r.unread) || at < r.unread[i].First || passed(r.unread[i].cursor, hash) {
			continue
		}
		t := s.keysOf(hash)
		if cells == nil {
			mask := t.mask
			if s.slots != nil && s.slots.partOf(at).shared() {
				mask = min(mask, sharedCellMask)
			}
			cells = newEarlyCells(mask)
			r.early.set(at, cells)
		}
		cells.read(t, hash, s.hash, func(h *header, its uint64) {
			if s.slotOf(its) == at && !passed(r.unread[i].cursor, its) {
				r.c.addKey(r.db, h)
			}
		})
	}
}
