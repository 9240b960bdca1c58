package logslice

import "maps"

// Set is a set of keys, given by names or by a predicate.
type Set struct {
	match func(name []byte) bool
	dbs   map[int]*dbSet
	rest  bool // match applies to the databases that are not in dbs
	size  int64
}

// dbSet is the part of a Set in one database.
type dbSet struct {
	matching bool            // it has the names that match, unless names says otherwise
	names    map[string]bool // whether it has each of these
}

// maxExceptions bounds the names of a database beyond which a matching one is no longer removed. Keeping it
// only makes a Slice apply more effects.
const maxExceptions = 1 << 16

// NewSet returns an empty set. match is the predicate for AddMatching.
func NewSet(match func(name []byte) bool) *Set { return &Set{match: match, dbs: map[int]*dbSet{}} }

func (s *Set) db(n int) *dbSet {
	if s.dbs[n] == nil {
		s.dbs[n] = &dbSet{matching: s.rest, names: map[string]bool{}}
	}
	return s.dbs[n]
}

// Has reports whether the key is in the set.
func (s *Set) Has(db int, name []byte) bool {
	d := s.dbs[db]
	if d == nil {
		return s.rest && s.match(name)
	}
	if has, known := d.names[string(name)]; known {
		return has
	}
	return d.matching && s.match(name)
}

// Add adds a key, and reports whether it is new.
func (s *Set) Add(k Key) bool {
	if s.Has(k.DB, k.Name) {
		return false
	}
	s.db(k.DB).names[string(k.Name)] = true
	s.size += nameMemory + int64(len(k.Name))
	return true
}

// Size estimates the bytes of the names and databases that were added. It may count some that are gone.
func (s *Set) Size() int64 { return s.size }

// AddMatching makes the set have exactly the matching keys in the given databases, or in all if there are none.
func (s *Set) AddMatching(dbs ...int) {
	if len(dbs) == 0 {
		s.dbs, s.rest = map[int]*dbSet{}, true
	}
	for _, n := range dbs {
		s.dbs[n] = &dbSet{matching: true, names: map[string]bool{}}
		s.size += nameMemory
	}
}

func (s *Set) remove(k Key) {
	d := s.db(k.DB)
	if d.names[string(k.Name)] {
		s.size -= nameMemory + int64(len(k.Name))
	}
	delete(d.names, string(k.Name))
	if d.matching && len(d.names) < maxExceptions && s.match(k.Name) {
		d.names[string(k.Name)] = false
	}
}

// removeWhole follows a flush or SWAPDB backward.
func (s *Set) removeWhole(c *Change) {
	switch {
	case c.All:
		s.dbs, s.rest = map[int]*dbSet{}, false
	case c.swap:
		a, b := s.db(c.Whole[0]), s.db(c.Whole[1])
		s.dbs[c.Whole[0]], s.dbs[c.Whole[1]] = b, a
	case len(c.Whole) > 0:
		s.dbs[c.Whole[0]] = &dbSet{names: map[string]bool{}}
	}
}

// Empty reports whether the set can have no key.
func (s *Set) Empty() bool {
	for _, d := range s.dbs {
		if d.matching || len(d.names) > 0 {
			return false
		}
	}
	return !s.rest
}

func (s *Set) clone() *Set {
	c := &Set{match: s.match, dbs: map[int]*dbSet{}, rest: s.rest, size: s.size}
	for n, d := range s.dbs {
		c.dbs[n] = &dbSet{d.matching, maps.Clone(d.names)}
	}
	return c
}
