package search

import (
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/heapmove"
)

// defragmented is keyspace.Keyspace.Defragmented. A key that has changed gets a new document before the next view opens.
func (s *Set) defragmented(m *heapmove.Mover, db int, key string, old, moved keyspace.Object) {
	if _, changed := s.isChanged[key]; changed || db != 0 {
		return
	}
	m.Spend(len(s.indexes))
	for _, d := range s.indexes {
		if d.index != nil {
			d.index.Defragment(m, key, old, moved)
		}
	}
}
