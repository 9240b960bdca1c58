// Package scriptset holds Lua sources by their SHA-1, in order of last use. It knows no Lua.
//
// A Set never removes a script by itself: its owner calls Trim. So a primary can choose what to
// evict and log that choice, and replicas end up with the same scripts whatever their order.
package scriptset

import (
	"crypto/sha1"
	"encoding/hex"
	"iter"
)

// SHALen is the length of a script's name.
const SHALen = 2 * sha1.Size

// Sum is the name of a source: its SHA-1 in lower-case hexadecimal.
func Sum(source []byte) string {
	sum := sha1.Sum(source)
	return hex.EncodeToString(sum[:])
}

// Set is a set of scripts. The zero value is empty and ready. It takes no lock.
type Set struct {
	// OnUndo, if set, is given a function that reverts each change, and the bytes that this keeps alive.
	// It must be nil when those functions are called, the last one first.
	OnUndo func(revert func(), bytes int)

	table  table
	bytes  int64
	clears uint64
}

// Len is the number of scripts.
func (s *Set) Len() int { return s.table.len }

// Bytes is the total length of their sources.
func (s *Set) Bytes() int64 { return s.bytes }

// Clears counts the calls of Clear.
func (s *Set) Clears() uint64 { return s.clears }

// Get returns a script's source. It does not count as a use.
func (s *Set) Get(sha string) (source string, ok bool) {
	i := s.table.find(sha)
	if i == 0 {
		return "", false
	}
	return s.table.at(i).source, true
}

// Has reports whether the set has a script. It does not count as a use.
func (s *Set) Has(sha string) bool { return s.table.find(sha) != 0 }

// Use marks a script as the most recently used, and reports whether the set has it.
func (s *Set) Use(sha string) bool {
	i := s.table.find(sha)
	if i != 0 {
		s.table.makeNewest(i)
	}
	return i != 0
}

// Put adds a script, whose name is the Sum of its source, as the most recently used.
func (s *Set) Put(sha, source string) {
	if s.Use(sha) {
		return
	}
	d, ok := parseDigest(sha)
	if !ok {
		panic("scriptset: a script's name is not a SHA-1")
	}
	s.table.add(d, source)
	s.bytes += int64(len(source))
	if s.OnUndo != nil {
		s.OnUndo(func() { s.Delete(sha) }, 0)
	}
}

// Delete removes a script if the set has it.
func (s *Set) Delete(sha string) {
	i := s.table.find(sha)
	if i == 0 {
		return
	}
	source := s.table.at(i).source
	s.table.remove(i)
	s.bytes -= int64(len(source))
	if s.OnUndo != nil {
		s.OnUndo(func() {
			s.Put(sha, source)
			s.table.makeOldest(s.table.find(sha)) // where Trim took it from
		}, 0)
	}
}

// Clear removes all scripts.
func (s *Set) Clear() {
	if s.OnUndo != nil {
		was := *s
		was.OnUndo = nil
		s.OnUndo(func() { *s = was }, 0)
	}
	*s = Set{OnUndo: s.OnUndo, clears: s.clears + 1}
}

// Sources yields all sources, least recently used first.
func (s *Set) Sources() iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := s.table.oldest(); i != 0 && yield(s.table.at(i).source); {
			i = s.table.at(i).newer
		}
	}
}

// All is Sources with the name of each.
func (s *Set) All() iter.Seq2[string, string] {
	return func(yield func(sha, source string) bool) {
		for i := s.table.oldest(); i != 0 && yield(s.table.at(i).sum.String(), s.table.at(i).source); {
			i = s.table.at(i).newer
		}
	}
}

// Trim removes the least recently used scripts until the sources take at most limit bytes, and
// returns their names. It keeps the most recently used script and the pinned ones, even if that
// exceeds the limit.
func (s *Set) Trim(limit int64, pinned func(sha string) bool) (removed []string) {
	for n := s.Len() - 1; n > 0 && s.bytes > limit; n-- {
		sha := s.table.at(s.table.oldest()).sum.String()
		if pinned(sha) {
			s.Use(sha) // so that the next Trim does not start with it
			continue
		}
		s.Delete(sha)
		removed = append(removed, sha)
	}
	return removed
}
