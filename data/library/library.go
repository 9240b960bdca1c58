// Package library stores function libraries as data: the source that FUNCTION LOAD takes, under the name in
// its first line. It does not run Lua. Package script finds the functions of a library.
//
//	#!lua name=mylib
//	redis.register_function("f", function(keys, args) return 1 end)
package library

import (
	"iter"
	"maps"
	"slices"
)

// Overhead is the memory that a loaded library took in earlier versions apart from its source, in bytes.
//
// Deprecated: Use [Set.Bytes] for the memory of libraries.
const Overhead = 200 << 10

// loadedBytes is about what a loaded library takes apart from its source.
const loadedBytes = 1 << 10

// Set is the libraries of a node. The zero value is empty and ready. It takes no lock.
type Set struct {
	// OnUndo, if set, is given a function that reverts each change, and the bytes that this keeps alive.
	// It must be nil when those functions are called, the last one first.
	OnUndo func(revert func(), bytes int)

	code    map[string]string
	bytes   int64
	changes uint64
}

// Len is the number of libraries.
func (s *Set) Len() int { return len(s.code) }

// Bytes is how much memory the libraries take, with what it takes to run them.
func (s *Set) Bytes() int64 { return s.bytes + int64(len(s.code))*loadedBytes }

// Changes grows with every change.
func (s *Set) Changes() uint64 { return s.changes }

// Get returns the source of a library.
func (s *Set) Get(name string) (code string, ok bool) {
	code, ok = s.code[name]
	return code, ok
}

// All are the libraries with their source, by name.
func (s *Set) All() iter.Seq2[string, string] {
	return func(yield func(name, code string) bool) {
		for _, name := range slices.Sorted(maps.Keys(s.code)) {
			if !yield(name, s.code[name]) {
				return
			}
		}
	}
}

// Put adds a library, or replaces the one of its name.
func (s *Set) Put(name, code string) {
	s.Delete(name)
	if s.code == nil {
		s.code = map[string]string{}
	}
	s.code[name] = code
	if s.OnUndo != nil {
		s.OnUndo(func() { s.Delete(name) }, 0)
	}
	s.bytes += int64(len(name) + len(code))
	s.changes++
}

// Delete removes a library, and reports whether it was there.
func (s *Set) Delete(name string) bool {
	code, ok := s.code[name]
	if ok {
		if s.OnUndo != nil {
			s.OnUndo(func() { s.Put(name, code) }, len(code))
		}
		delete(s.code, name)
		s.bytes -= int64(len(name) + len(code))
		s.changes++
	}
	return ok
}

// Clear removes all libraries.
func (s *Set) Clear() {
	if code, bytes := s.code, s.bytes; s.OnUndo != nil {
		s.OnUndo(func() { s.code, s.bytes, s.changes = code, bytes, s.changes+1 }, 0)
	}
	s.code, s.bytes = nil, 0
	s.changes++
}
