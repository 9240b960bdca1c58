package verdict

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"
)

const (
	splitBits = 8 // a pass divides each range of its Scope into 256
	// MaxNamed bounds the ranges of a Scope, and the keys that a verdict names.
	MaxNamed = 32
	// With these limits a report has well under the 1.5 MiB that etcd accepts.
	maxListed = 2048
	maxName   = 128
)

// Scope is the ranges of keys that a pass examines closely, as prefixes of a hash of their names. The zero Scope is all keys.
type Scope struct {
	Bits     int      `json:"bits"`
	Prefixes []uint64 `json:"prefixes"` // sorted
}

// Key names a key. A negative DB stands for libraries, indexes or aliases, see keyspace.Tally.
type Key struct {
	DB        int    `json:"db"`
	Name      []byte `json:"name"`
	Truncated bool   `json:"truncated,omitempty"`
}

// Sums is the checksums of one party's data.
type Sums struct {
	Rest  uint64            `json:"rest,omitempty"`  // of the keys outside the scope
	Parts map[uint64]uint64 `json:"parts,omitempty"` // of those within, by a longer prefix
	// Keys has all keys within a narrowed scope, by their hash. It is nil if there are too many.
	Keys map[uint64]*KeySum `json:"keys"`
}

// KeySum is the checksum of one key.
type KeySum struct {
	Key
	Sum uint64 `json:"sum"`
}

// Total is the checksum of all data.
func (s *Sums) Total() uint64 {
	total := s.Rest
	for _, sum := range s.Parts {
		total += sum
	}
	return total
}

// Tally collects Sums, in memory that does not grow with the data.
type Tally struct {
	scope    Scope
	rest     uint64
	parts    []uint64
	keys     map[uint64]*KeySum
	unlisted bool
}

// NewTally returns a Tally of no keys.
func NewTally(scope Scope) *Tally {
	if scope.Bits <= 0 || scope.Bits > 64-splitBits {
		scope = Scope{Prefixes: []uint64{0}}
	}
	return &Tally{scope: scope, parts: make([]uint64, len(scope.Prefixes)<<splitBits), keys: map[uint64]*KeySum{}, unlisted: scope.Bits == 0}
}

// SumOf implements keyspace.Tally.
func (t *Tally) SumOf(db int, name []byte) *uint64 {
	hash := xxhash.Sum64(name) + uint64(db)*0x9e3779b97f4a7c15
	part := t.partOf(hash)
	i, within := slices.BinarySearch(t.scope.Prefixes, part>>splitBits)
	if !within {
		return &t.rest
	}
	if t.unlisted = t.unlisted || len(t.keys) == maxListed; t.unlisted {
		return &t.parts[i<<splitBits|int(part%(1<<splitBits))]
	}
	if t.keys[hash] == nil {
		t.keys[hash] = &KeySum{Key: Key{DB: db, Name: bytes.Clone(name[:min(len(name), maxName)]), Truncated: len(name) > maxName}}
	}
	return &t.keys[hash].Sum
}

func (t *Tally) partOf(hash uint64) uint64 { return hash >> (64 - splitBits - t.scope.Bits) }

// Sums returns the result.
func (t *Tally) Sums() *Sums {
	s := &Sums{Rest: t.rest, Parts: map[uint64]uint64{}}
	for i, sum := range t.parts {
		if sum != 0 {
			s.Parts[t.scope.Prefixes[i>>splitBits]<<splitBits|uint64(i%(1<<splitBits))] = sum
		}
	}
	for hash, k := range t.keys {
		s.Parts[t.partOf(hash)] += k.Sum
	}
	if !t.unlisted {
		s.Keys = t.keys
	}
	return s
}

// Narrow returns the first ranges within a scope in which the parties differ.
func (s Scope) Narrow(parties []*Sums) Scope {
	differing := map[uint64]bool{}
	for _, p := range parties {
		for part, sum := range p.Parts {
			if slices.ContainsFunc(parties, func(other *Sums) bool { return other.Parts[part] != sum }) {
				differing[part] = true
			}
		}
	}
	return Scope{Bits: s.Bits + splitBits, Prefixes: slices.Sorted(maps.Keys(differing))[:min(len(differing), MaxNamed)]}
}

// Named is the content of Verdict.Keys.
type Named struct {
	Keys []Key `json:"keys"`
	More bool  `json:"more,omitempty"` // other keys differ too
}

// Name returns the keys in which the parties differ. ok is false if their scope was too wide to list its keys.
func Name(parties []*Sums) (n Named, ok bool) {
	differing := map[uint64]Key{}
	for _, p := range parties {
		if p.Keys == nil {
			return Named{More: true}, false
		}
		n.More = n.More || p.Rest != parties[0].Rest
		for hash, k := range p.Keys {
			if slices.ContainsFunc(parties, func(other *Sums) bool { return other.Keys[hash] == nil || other.Keys[hash].Sum != k.Sum }) {
				differing[hash] = k.Key
			}
		}
	}
	all := slices.SortedFunc(maps.Values(differing), func(a, b Key) int { return cmp.Or(a.DB-b.DB, bytes.Compare(a.Name, b.Name)) })
	return Named{Keys: all[:min(len(all), MaxNamed)], More: n.More || len(all) > MaxNamed}, true
}
