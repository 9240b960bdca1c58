package keyspace

import (
	"unsafe"

	"github.com/redoubtdb/redoubt/internal/mem/arena"
	"github.com/redoubtdb/redoubt/internal/mem/heapmove"
)

// Recoverable is about how many bytes of the arenas defragmentation would free.
func (ks *Keyspace) Recoverable() (bytes int64) {
	for _, db := range ks.dbs {
		bytes += db.arena.Recoverable() + db.chains.Recoverable()
	}
	return bytes
}

// movable reports whether records may move. An open undo log and a paused pass over all keys refer to them.
func (ks *Keyspace) movable() bool { return ks.recording == nil && ks.walks.Load() == 0 }

// ArenaSweep defragments the arenas of a Keyspace in steps, between which the Keyspace may change or be replaced.
// It changes only the addresses of records, and not their order in any table. The zero value is at the beginning.
type ArenaSweep struct {
	db     int
	chains bool // the records of db are done
}

// Step moves at most 32 KiB of records, and reports whether the sweep has more steps. After the last one it
// begins again. The caller may hold no Ref, iterator or slice of any record. The sweep ends early unless ks is movable.
func (s *ArenaSweep) Step(ks *Keyspace, p *arena.Progress) (more bool) {
	if s.db >= len(ks.dbs) || !ks.movable() {
		*s = ArenaSweep{}
		return false
	}
	ks.Reclaim()
	if db := ks.dbs[s.db]; !s.chains {
		s.chains = !db.arena.Compact(db.relocateRecord, p)
	} else if !db.chains.Compact(db.relocateBucket, p) {
		*s = ArenaSweep{db: s.db + 1}
	}
	return true
}

// MoveAllRecords moves everything that defragmentation may move, under the rules of ArenaSweep.Step and
// DefragmentHeap. It is for tests.
func (ks *Keyspace) MoveAllRecords() (p arena.Progress) {
	if !ks.movable() {
		return p
	}
	ks.Reclaim()
	for _, db := range ks.dbs {
		db.arena.MoveAll(db.relocateRecord, &p)
		db.chains.MoveAll(db.relocateBucket, &p)
	}
	m := heapmove.Forced()
	ks.DefragmentHeap(m, heapmove.Unbounded)
	p.Moved += m.Moved()
	return p
}

// relocateRecord is the arena.Relocate of records. Between units, only the tables of keys and expiries refer to one.
// It avoids store.find, since running checksums need not hear of a move.
func (s *store) relocateRecord(from, to unsafe.Pointer) bool {
	old, h := (*header)(from), (*header)(to)
	hash := s.hash(h.keyBytes())
	if !s.keysOf(hash).repoint(hash, old, h) {
		return false
	}
	if h.hasExpire() {
		s.expiresOf(hash).replace(hash, old, h)
	}
	return true
}

// relocateBucket is the arena.Relocate of overflow buckets. Any of its records leads to a bucket's chain.
func (s *store) relocateBucket(from, to unsafe.Pointer) bool {
	hash := s.hash((*bucket)(to).slots[0].keyBytes())
	old, moved := (*header)(from), (*header)(to) // as in bucket.link
	return s.keysOf(hash).repoint(hash, old, moved) || s.expiresOf(hash).repoint(hash, old, moved)
}

// repoint replaces a record or a link in the chain of a hash, and reports whether it was there.
func (t *table) repoint(hash uint64, old, moved *header) bool {
	if t.count == 0 {
		return false
	}
	for b := t.bucketOf(hash); b != nil; b = b.next() {
		for i := range b.slots {
			if b.slots[i] == old {
				b.slots[i] = moved
				return true
			}
		}
	}
	return false
}
