package restore

import (
	"hash/maphash"
	"math/bits"
)

// keyTable maps keys to a flag, in about 17 bytes each whatever their length. It stores 102 bits of two hashes with random
// seeds, so clients cannot cause a collision, and chance does not. The zero value is empty.
type keyTable struct {
	buckets *[256]keyBucket // each grows by itself, so that little is copied at a time
	len     int
}

// keyBucket is a hash table with linear probing.
type keyBucket struct {
	slots []fingerprint
	used  int
}

// fingerprint stands for a key. Its last word also has these bits.
type fingerprint [3]uint32

const (
	flagBit = 1 << iota
	usedBit
)

var keySeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func (t *keyTable) locate(db int, name []byte) (*keyBucket, fingerprint) {
	const goldenRatio = 0x9e3779b97f4a7c15
	a, b := maphash.Bytes(keySeeds[0], name)+uint64(db)*goldenRatio, maphash.Bytes(keySeeds[1], name)
	return &t.buckets[b>>56], fingerprint{uint32(a >> 32), uint32(a), uint32(b)&^flagBit | usedBit}
}

// find returns the slot that has a fingerprint, or else the empty one where it belongs.
func (b *keyBucket) find(f fingerprint) *fingerprint {
	start, _ := bits.Mul32(f[0], uint32(len(b.slots)))
	for i := int(start); ; i++ {
		if i == len(b.slots) {
			i = 0
		}
		s := &b.slots[i]
		if s[2] == 0 || s[0] == f[0] && s[1] == f[1] && (s[2]^f[2])&^flagBit == 0 {
			return s
		}
	}
}

func (b *keyBucket) grow() {
	old := b.slots
	b.slots = make([]fingerprint, len(old)+len(old)/4+4)
	for _, f := range old {
		if f[2] != 0 {
			*b.find(f) = f
		}
	}
}

func (t *keyTable) get(db int, name []byte) (flag, known bool) {
	if t.len == 0 {
		return false, false
	}
	b, f := t.locate(db, name)
	if b.used == 0 {
		return false, false
	}
	word := b.find(f)[2]
	return word&flagBit != 0, word != 0
}

func (t *keyTable) has(db int, name []byte) bool {
	_, known := t.get(db, name)
	return known
}

// set reports whether the key is new.
func (t *keyTable) set(db int, name []byte, flag bool) (added bool) {
	if t.buckets == nil {
		t.buckets = new([256]keyBucket)
	}
	b, f := t.locate(db, name)
	if 5*(b.used+1) > 4*len(b.slots) {
		b.grow()
	}
	if flag {
		f[2] |= flagBit
	}
	s := b.find(f)
	added = s[2] == 0
	*s = f
	if added {
		b.used++
		t.len++
	}
	return added
}

// keysWithin is how many keys a keyTable may have in about a third of a budget.
func keysWithin(budget int64) int { return int(budget / 64) }
