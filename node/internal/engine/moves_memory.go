package engine

import (
	"fmt"

	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/internal/search"
	"github.com/redoubtdb/redoubt/node/keyspace"
)

// A shard above maxmemory gives up its incoming moves (migration.View.NoRoom). Deleting their keys takes
// many units, and a move that is ready cannot be given up. So until those keys are deleted or acquired,
// they cause no eviction and no OOM error.

// noRoom returns why a shard with a limit cannot take more bytes, or "".
func noRoom(ks *keyspace.Keyspace, shard int, limit, more int64) string {
	if need := withoutData + ks.MemoryUsed() + more; limit != 0 && need > limit {
		return fmt.Sprintf("shard %d has no room: it needs at least %d bytes, %d of them for search indexes, and its maxmemory is %d", shard, need, ks.IndexMemory(), limit)
	}
	return ""
}

// incomingMemory caches the memory that incoming keys take. The zero value is not computed yet.
type incomingMemory struct {
	known bool
	bytes int64
}

func (m *incomingMemory) get(ks *keyspace.Keyspace, indexes *search.Set) int64 {
	if st := ks.Ownership(); !m.known && st != nil {
		m.known, m.bytes = true, measureIncoming(st, ks, indexes)
	}
	return m.bytes
}

func measureIncoming(st *migration.State, ks *keyspace.Keyspace, indexes *search.Set) int64 {
	incoming := st.Incoming()
	if incoming.Empty() {
		return 0
	}
	var keys, indexed int64
	shares := indexes.SlotMemory()
	for n := range incoming.Slots() {
		keys, indexed = keys+ks.SlotMemory(n), indexed+shares[n]
	}
	const margin = 2 // a slot's share of an index is an estimate, and one that is too low would evict keys
	return keys + min(margin*indexed, ks.IndexMemory())
}
