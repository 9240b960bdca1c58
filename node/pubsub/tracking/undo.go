package tracking

import "slices"

// undoLog is what Rollback restores.
type undoLog struct {
	open    bool
	flushed bool
	removed []trackedKey // from the table
}

// trackedKey is a key and the clients that have cached it.
type trackedKey struct {
	key     string
	readers []int64
}

func (u *undoLog) record(key string, readers []int64) {
	if u.open && len(readers) > 0 {
		u.removed = append(u.removed, trackedKey{key, slices.Clone(readers)})
	}
}

// Begin starts a unit that ends with Commit or Rollback.
func (t *Tracker) Begin() { t.undo.open, t.undo.flushed = true, t.flushed }

// Commit keeps the changes since Begin.
func (t *Tracker) Commit() { t.undo = undoLog{} }

// Rollback tracks the keys again that were invalidated since Begin. The caller must discard the unit's pushes
// first: Rollback queues new ones if the table exceeds its limit.
func (t *Tracker) Rollback() {
	t.flushed = t.undo.flushed
	t.table.Take()
	for _, k := range t.undo.removed {
		for _, id := range k.readers {
			t.table.Read(id, []byte(k.key))
		}
	}
	t.undo = undoLog{}
	t.evict()
}
