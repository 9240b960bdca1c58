// Package scriptset holds Lua sources by their SHA-1, in order of last use. It knows no Lua.
//
// A Set never removes a script by itself: its owner calls Trim. So a primary can choose what to
// evict and log that choice, and replicas end up with the same scripts whatever their order.
package scriptset

import (
	"container/list"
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

	bySHA  map[string]*list.Element // of entry
	order  list.List                // most recently used first
	bytes  int64
	clears uint64
}

type entry struct{ sha, source string }

// Len is the number of scripts.
func (s *Set) Len() int { return len(s.bySHA) }

// Bytes is the total length of their sources.
func (s *Set) Bytes() int64 { return s.bytes }

// Clears counts the calls of Clear.
func (s *Set) Clears() uint64 { return s.clears }

// Get returns a script's source. It does not count as a use.
func (s *Set) Get(sha string) (source string, ok bool) {
	el := s.bySHA[sha]
	if el == nil {
		return "", false
	}
	return el.Value.(entry).source, true
}

// Has reports whether the set has a script. It does not count as a use.
func (s *Set) Has(sha string) bool { return s.bySHA[sha] != nil }

// Use marks a script as the most recently used, and reports whether the set has it.
func (s *Set) Use(sha string) bool {
	el := s.bySHA[sha]
	if el != nil {
		s.order.MoveToFront(el)
	}
	return el != nil
}

// Put adds a script, whose name is the Sum of its source, as the most recently used.
func (s *Set) Put(sha, source string) {
	if s.Use(sha) {
		return
	}
	if s.bySHA == nil {
		s.bySHA = map[string]*list.Element{}
	}
	s.bySHA[sha] = s.order.PushFront(entry{sha, source})
	s.bytes += int64(len(source))
	if s.OnUndo != nil {
		s.OnUndo(func() { s.Delete(sha) }, 0)
	}
}

// Delete removes a script if the set has it.
func (s *Set) Delete(sha string) {
	if el := s.bySHA[sha]; el != nil {
		s.bytes -= int64(len(s.order.Remove(el).(entry).source))
		delete(s.bySHA, sha)
		if s.OnUndo != nil {
			s.OnUndo(func() {
				was := el.Value.(entry)
				s.Put(was.sha, was.source)
				s.order.MoveToBack(s.bySHA[was.sha]) // where Trim took it from
			}, 0)
		}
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
		for el := s.order.Back(); el != nil && yield(el.Value.(entry).source); {
			el = el.Prev()
		}
	}
}

// All is Sources with the name of each.
func (s *Set) All() iter.Seq2[string, string] {
	return func(yield func(sha, source string) bool) {
		for el := s.order.Back(); el != nil && yield(el.Value.(entry).sha, el.Value.(entry).source); {
			el = el.Prev()
		}
	}
}

// Trim removes the least recently used scripts until the sources take at most limit bytes, and
// returns their names. It keeps the most recently used script and the pinned ones, even if that
// exceeds the limit.
func (s *Set) Trim(limit int64, pinned func(sha string) bool) (removed []string) {
	for n := s.Len() - 1; n > 0 && s.bytes > limit; n-- {
		sha := s.order.Back().Value.(entry).sha
		if pinned(sha) {
			s.Use(sha) // so that the next Trim does not start with it
			continue
		}
		s.Delete(sha)
		removed = append(removed, sha)
	}
	return removed
}
