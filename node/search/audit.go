package search

import "github.com/redoubtdb/redoubt/data/keyspace"

// Audit implements keyspace.Audit.Derived. It skips the indexes that are being built, and keys that are yet to be indexed.
func (s *Set) Audit(db int, ref keyspace.Ref) (consistent bool, work int) {
	const documentWork, byteWork = 4096, 256 // finding words is much slower than hashing
	key := ref.Key()
	if _, changed := s.isChanged[string(key)]; db != 0 || changed {
		return true, 0
	}
	for _, n := range s.lengths {
		if n > len(key) {
			break
		}
		for _, d := range s.byPrefix[string(key[:n])] {
			if d.scan != nil || !d.active() {
				continue
			}
			consistent, bytes := d.index.Audit(ref)
			if work += documentWork + byteWork*bytes; !consistent {
				return false, work
			}
		}
	}
	return true, work
}
