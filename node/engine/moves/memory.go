package moves

import (
	"fmt"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/search"
)

// A shard above maxmemory gives up its incoming moves (migration.View.NoRoom). Deleting their keys takes
// many units, and a move that is ready cannot be given up. So until those keys are deleted or acquired,
// they cause no eviction and no OOM error.

// noRoom returns why the shard cannot take more bytes, or "".
func (ex *Executor) noRoom(shard int, more int64) string {
	ks, limit := ex.keyspace(), ex.env.MaxMemory.Load()
	if need := ex.env.BaseMemory + ks.MemoryUsed() + more; limit != 0 && need > limit {
		return fmt.Sprintf("shard %d has no room: it needs at least %d bytes, %d of them for search indexes, and its maxmemory is %d", shard, need, ks.IndexMemory(), limit)
	}
	return ""
}

// incomingMemory caches the memory that incoming keys take. The zero value is not computed yet.
type incomingMemory struct {
	known bool
	bytes int64
}

// IncomingMemory returns the bytes that the keys of incoming moves take in a primary's keyspace. The result is cached.
func (ex *Executor) IncomingMemory(ks *keyspace.Keyspace) int64 {
	m := &ex.term.incoming
	if st := ks.Ownership(); !m.known && st != nil {
		m.known, m.bytes = true, measureIncoming(st, ks, ex.env.Indexes)
	}
	return m.bytes
}

// ResetIncomingMemory drops the cached result of IncomingMemory, after a unit that may have changed it.
func (ex *Executor) ResetIncomingMemory() { ex.term.incoming = incomingMemory{} }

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
