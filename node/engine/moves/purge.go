package moves

import (
	"context"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/wal"
)

// Purge is the place of DeleteHidden in a move's slots. The zero value is the beginning.
type Purge struct {
	db     int
	ranges []slot.Range // of the move, from the current one on; empty: the database is not begun
	cursor uint64
	Done   bool
}

// purgeKeys bounds the keys that one unit deletes.
const purgeKeys = 512

// DeleteHidden deletes and logs some keys of a move that is still in m's phase, in which they are hidden. It takes about
// size bytes of the log at most, and returns their entry, or 0. Errors: ErrMoveOver, NoRoomError, those of the Log.
func (ex *Executor) DeleteHidden(ctx context.Context, m *migration.Move, p *Purge, size int64) (uint64, error) {
	return ex.env.Log.RunUnit(ctx, func() error {
		if now := ex.keyspace().Ownership().Find(m); now == nil || now.Phase != m.Phase {
			return ErrMoveOver
		}
		var effects []wal.Effect
		next, keys, used := *p, 0, int64(0)
		for keys < purgeKeys && used < size && next.seek(ex.keyspace(), &m.Slots) {
			var found [][]byte
			next.cursor = ex.keyspace().DB(next.db).ScanSlots(next.ranges[0], next.cursor, purgeKeys/8, func(key []byte, _ keyspace.Ref) {
				found = append(found, large.Clone(key, len(key)))
				keys, used = keys+1, used+int64(len(key))
			})
			effects = appendDeletions(effects, next.db, found)
			if next.cursor == 0 {
				next.endRange()
			}
		}
		if keys > 0 {
			if err := ex.env.Log.Admit(used); err != nil {
				return NoRoomError{err}
			}
		}
		*p = next
		return ex.applyMigrated(effects)
	})
}

// appendDeletions appends one DEL for each slot of keys, so that no effect spans slots.
func appendDeletions(effects []wal.Effect, db int, keys [][]byte) []wal.Effect {
	places := map[int]int{} // in effects, by slot
	for _, key := range keys {
		at := slot.Of(key)
		i, found := places[at]
		if !found {
			i, places[at] = len(effects), len(effects)
			effects = append(effects, wal.Effect{DB: db, Args: [][]byte{[]byte("DEL")}})
		}
		effects[i].Args = append(effects[i].Args, key)
	}
	return effects
}

// seek advances to a database that has keys, and reports whether there is one.
func (p *Purge) seek(ks *keyspace.Keyspace, slots *slot.Set) bool {
	for ; len(p.ranges) == 0; p.db++ {
		if p.db >= ks.NumDBs() {
			p.Done = true
			return false
		}
		if ks.DB(p.db).Stored().Len() > 0 {
			if p.ranges = slots.Ranges(); len(p.ranges) > 0 {
				break
			}
		}
	}
	return true
}

// endRange advances past a range whose scan has ended.
func (p *Purge) endRange() {
	if p.ranges = p.ranges[1:]; len(p.ranges) == 0 {
		p.db++
	}
}
