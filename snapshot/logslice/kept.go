package logslice

import (
	"bytes"
	"slices"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

// A flush spares the keys of slots that are being handed over (migration.State.Kept).

// keptBefore returns the slots that a flush just before a logged state has spared. It leaves out those whose keys
// the shard deletes from that state on.
func keptBefore(st *migration.State) slot.Set {
	kept := st.Kept()
	for _, m := range st.Moves() {
		switch {
		case m.Since != st.Version():
		case m.Phase == migration.Acquired, m.Reclaimed:
			kept = kept.Union(m.Slots)
		default:
			kept = kept.Minus(m.Slots)
		}
	}
	return kept
}

// FlushExcept applies a flush that spares some slots.
func FlushExcept(ks *keyspace.Keyspace, c *Change, kept *slot.Set) {
	for n := range ks.NumDBs() {
		if !c.All && !slices.Contains(c.Whole, n) {
			continue
		}
		var names [][]byte
		ks.DB(n).Each(func(name []byte, _ keyspace.Ref) bool {
			if !kept.Has(slot.Of(name)) {
				names = append(names, bytes.Clone(name))
			}
			return true
		})
		for _, name := range names {
			ks.DB(n).Delete(name)
			ks.Reclaim()
		}
	}
}
