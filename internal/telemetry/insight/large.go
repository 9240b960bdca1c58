package insight

import (
	"slices"
	"time"
)

// LargeKey is a key with what MEMORY USAGE says of it.
type LargeKey struct {
	DB       int    `json:"db"`
	Name     string `json:"name,omitempty"`
	Type     string `json:"type"`
	Bytes    int64  `json:"bytes"`
	Elements int    `json:"elements,omitempty"` // absent for a string

	id keyID
}

// Search is a pass over all keys for the Top largest. A copy is not changed by what the original finds later.
type Search struct {
	Keys  []LargeKey `json:"keys,omitempty"` // largest first
	Seen  int        `json:"seen"`
	Ended time.Time  `json:"ended,omitzero"` // absent: it is under way
}

// Meet counts a key, and reports whether its size is worth Add.
func (s *Search) Meet(bytes int64) bool {
	s.Seen++
	return len(s.Keys) < Top || bytes > s.Keys[Top-1].Bytes
}

// Add puts a key in its place. A pass may meet one twice.
func (s *Search) Add(name []byte, k LargeKey) {
	k.Name, k.id = Shown(name), idOf(k.DB, name)
	keys := slices.DeleteFunc(slices.Clone(s.Keys), func(o LargeKey) bool { return o.id == k.id })
	at := len(keys)
	for at > 0 && keys[at-1].Bytes < k.Bytes {
		at--
	}
	keys = slices.Insert(keys, at, k)
	s.Keys = keys[:min(len(keys), Top)]
}
