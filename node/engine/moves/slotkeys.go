package moves

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine/moves/movecheck"
)

// slotKeys implements migration.Keys.
type slotKeys struct {
	ks     *keyspace.Keyspace
	rounds *movecheck.Rounds
}

func (k slotKeys) Comparison(m *migration.Move) (migration.Comparison, bool) {
	return k.rounds.Of(m).Result()
}

// each calls fn with the number of keys of each database and slot that has some, until it returns false.
func (k slotKeys) each(slots *slot.Set, fn func(db, slot, keys int) bool) {
	for i := range k.ks.NumDBs() {
		db := k.ks.DB(i)
		if db.Stored().Len() == 0 {
			continue
		}
		for n := range slots.Slots() {
			if keys := db.SlotLen(n); keys > 0 && !fn(i, n, keys) {
				return
			}
		}
	}
}

// Digest covers the number of keys in each database and slot, so that its cost does not depend on their size.
func (k slotKeys) Digest(slots *slot.Set) string {
	h, total := fnv.New64a(), 0
	var b []byte
	k.each(slots, func(db, slot, keys int) bool {
		b = b[:0]
		for _, n := range [...]int{db, slot, keys} {
			b = binary.AppendUvarint(b, uint64(n))
		}
		h.Write(b)
		total += keys
		return true
	})
	return fmt.Sprintf("%d:%016x", total, h.Sum64())
}

func (k slotKeys) Empty(slots *slot.Set) bool {
	empty := true
	k.each(slots, func(int, int, int) bool {
		empty = false
		return false
	})
	return empty
}
