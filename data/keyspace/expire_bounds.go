package keyspace

// This file finds expired keys without an index entry for each key.
//
// The low bits of their hashes divide a table's expiring keys into regions, and each region has a lower bound
// of its keys' expiry times. Setting an expiry lowers the bound. Only a visit to the region raises it, so
// deleting a key or extending its life costs nothing, and leads to at most one needless visit. The bounds take
// up to a byte per key while a table grows. MemoryUsed leaves them out, because only a primary shrinks them.

const (
	// regionKeys is the mean number of keys in a region above which the regions are doubled.
	regionKeys = 32
	// maxRegions bounds the time to do that. Regions grow beyond 16 million keys in one table.
	maxRegions = 1 << 19
)

// expiryBounds has a leaf for each region of one table.
type expiryBounds struct{ minTree }

// note records the expiry of a key of t.
func (b *expiryBounds) note(t *table, hash uint64, at int64) {
	switch n := b.leaves(); {
	case n == 0:
		b.minTree = newMinTree(1, b.leaf)
	case t.count > regionKeys*n && n < maxRegions:
		b.minTree = newMinTree(2*n, func(i int) int64 { return b.leaf(i & (n - 1)) })
	}
	b.lower(int(hash&uint64(b.leaves()-1)), at)
}

// takeDue visits the region with the earliest bound, appends the keys that are due, and raises the bound to
// that of the others.
func (b *expiryBounds) takeDue(t *table, nowMs int64, due [][]byte) [][]byte {
	if t.count == 0 {
		b.minTree = nil
		return due
	}
	// A region must consist of whole buckets.
	for n := b.leaves(); n > 1 && (t.count < regionKeys/4*n || uint64(n) > t.n); n /= 2 {
		b.minTree = newMinTree(n/2, func(i int) int64 { return min(b.leaf(i), b.leaf(i+n/2)) })
	}
	region, bound, size := b.earliestLeaf(), never, 0
	for i := uint64(region); i < t.n; i += uint64(b.leaves()) {
		t.eachIn(i, i+1, func(h *header) bool {
			if at := h.expireAt(); at >= nowMs || size >= dueKeyBytes {
				bound = min(bound, at)
			} else {
				due, size = append(due, h.keyBytes()), size+len(h.keyBytes())
			}
			return true
		})
	}
	b.set(region, bound)
	return due
}

// dueKeyBytes is the total length of keys at which TakeDue leaves the others for its next call.
const dueKeyBytes = 64 << 10

// TakeDue appends some keys that are due at nowMs, which the caller must delete: later calls may not return
// them again. It examines a few dozen keys, and may find none among them. more is false only if no key is due.
// Frozen and hidden keys are left out.
func (db *DB) TakeDue(nowMs int64, due [][]byte) (_ [][]byte, more bool) {
	st := db.slots
	switch {
	case !db.mayHaveDueKeys(nowMs):
		return due, false
	case st == nil:
		return db.bounds.takeDue(&db.expires, nowMs, due), true
	}
	p := st.parts[st.bounds.earliestLeaf()]
	due = p.bounds.takeDue(&p.tables[expiringKeys], nowMs, due)
	st.bounds.set(p.id, p.bounds.earliest())
	return due, true
}

func (s *store) mayHaveDueKeys(nowMs int64) bool {
	if s.slots != nil {
		return s.slots.bounds.earliest() < nowMs
	}
	return s.bounds.earliest() < nowMs
}

// MayHaveDue reports false if neither TakeDue nor DueHash has anything to do in any database.
func (ks *Keyspace) MayHaveDue(nowMs int64) bool {
	for _, db := range ks.dbs {
		if first, _, ok := firstOrdered(&db.hashes.ordered); ok && first.at < nowMs || db.mayHaveDueKeys(nowMs) {
			return true
		}
	}
	return false
}

// noteExpiry must be called whenever a key in a table of expiring keys gets an expiry.
func (s *store) noteExpiry(hash uint64, at int64) {
	if s.bySlot {
		s.slots.noteExpiry(hash, at)
	} else {
		s.bounds.note(&s.expires, hash, at)
	}
}

func (st *slotTables) noteExpiry(hash uint64, at int64) {
	p := st.partOf(slotOf(hash))
	if p.bounds.note(&p.tables[expiringKeys], hash, at); p.class == active {
		st.bounds.lower(p.id, at)
	}
}

// listBound enters the earliest bound of a part among those of all active parts, or removes it.
func (st *slotTables) listBound(p *part, listed bool) {
	if n := st.bounds.leaves(); p.id >= n {
		st.bounds = newMinTree(max(1, 2*n), st.bounds.leaf)
	}
	at := never
	if listed && p.class == active {
		at = p.bounds.earliest()
	}
	st.bounds.set(p.id, at)
}
