package eviction

import (
	"bytes"
	"math/rand/v2"
	"slices"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// poolSize is how many candidates are remembered.
const poolSize = 16

// Picker picks keys to evict, one after the other. The zero value is ready.
type Picker struct {
	pool []candidate // by score, the highest last
	next int         // the database that a random key comes from
}

// candidate is a key that may go. It may be gone already, or its slot may have been frozen since.
type candidate struct {
	score uint64
	db    int
	key   []byte
}

// Forget drops what is known of candidates: the policy is another, or the data.
func (p *Picker) Forget() { p.pool = nil }

// Pick returns the next key to evict, with its database; false: there is none that the policy lets
// go. samples is how many keys of each database are looked at.
func (p *Picker) Pick(ks *keyspace.Keyspace, by Policy, samples int, rng *rand.Rand) (db int, key []byte, found bool) {
	if !by.Evicts() {
		return 0, nil, false
	}
	if by.score == nil {
		return p.random(ks, by, rng)
	}
	for p.look(ks, by, samples, rng) {
		for len(p.pool) > 0 {
			c := p.pool[len(p.pool)-1]
			p.pool = p.pool[:len(p.pool)-1]
			if ref, there := ks.DB(c.db).Lookup(c.key); there && !ks.Exempt(c.key) && (!by.volatile || ref.ExpireAt() != keyspace.NoExpire) {
				return c.db, c.key, true
			}
		}
	}
	return 0, nil, false
}

// look takes candidates from all databases; false: there are none.
func (p *Picker) look(ks *keyspace.Keyspace, by Policy, samples int, rng *rand.Rand) (any bool) {
	for i := range ks.NumDBs() {
		seen := ks.DB(i).Sample(rng, by.volatile, samples, func(ref keyspace.Ref) {
			p.offer(by.score(ks, ref), i, ref.Key())
		})
		any = any || seen > 0
	}
	return any
}

// offer puts a key into the pool if that has room or one of a lower score, which leaves it.
func (p *Picker) offer(score uint64, db int, key []byte) {
	at, _ := slices.BinarySearchFunc(p.pool, score, func(c candidate, score uint64) int {
		if c.score < score {
			return -1
		}
		return 1
	})
	if len(p.pool) == poolSize {
		if at == 0 {
			return
		}
		p.pool = slices.Delete(p.pool, 0, 1)
		at--
	}
	p.pool = slices.Insert(p.pool, at, candidate{score, db, bytes.Clone(key)})
}

// random picks from one database after the other.
func (p *Picker) random(ks *keyspace.Keyspace, by Policy, rng *rand.Rand) (db int, key []byte, found bool) {
	for range ks.NumDBs() {
		p.next = (p.next + 1) % ks.NumDBs()
		pick := ks.DB(p.next).RandomEvictable
		if by.volatile {
			pick = ks.DB(p.next).RandomExpiring
		}
		if key, _, found := pick(rng); found {
			return p.next, key, true
		}
	}
	return 0, nil, false
}

// HasCandidate reports whether Pick would find a key. It changes nothing that eviction goes by.
func (p Policy) HasCandidate(ks *keyspace.Keyspace, rng *rand.Rand) bool {
	for i := 0; p.Evicts() && i < ks.NumDBs(); i++ {
		if ks.DB(i).Sample(rng, p.volatile, 1, func(keyspace.Ref) {}) > 0 {
			return true
		}
	}
	return false
}
