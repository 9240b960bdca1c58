package keyspace

import (
	"github.com/redoubtdb/redoubt/data/replyset"
	"github.com/redoubtdb/redoubt/data/scriptset"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

// Shard state is what clients have told a primary and expect every later primary to know, although
// it is not data. The log and snapshots carry it. It belongs to no database, FlushAll leaves it,
// and it counts neither in the digest nor in MemoryUsed.

// shardState is the shard state of a Keyspace.
type shardState struct {
	scripts   scriptset.Set
	replies   replyset.Set
	notify    *NotifyOverride
	restore   *Restore
	ownership *migration.State
}

// NotifyOverride is a value of notify-keyspace-events that a client has set on a primary.
type NotifyOverride struct {
	Value string
	// Replaces is the value that the primary was configured with. The override does not apply to
	// a node that is configured with another one.
	Replaces string
}

// Scripts are the scripts that primaries have accepted.
func (ks *Keyspace) Scripts() *scriptset.Set { return &ks.shard.scripts }

// Replies are the records of forwarded connections. They change only after a unit can no longer be undone.
func (ks *Keyspace) Replies() *replyset.Set { return &ks.shard.replies }

// NotifyOverride is nil if no client has set notify-keyspace-events on a primary.
func (ks *Keyspace) NotifyOverride() *NotifyOverride { return ks.shard.notify }

// SetNotifyOverride replaces the override.
func (ks *Keyspace) SetNotifyOverride(o NotifyOverride) { ks.shard.notify = &o }

// Ownership is the shard's slots and moves. It is nil if the shard has logged none.
func (ks *Keyspace) Ownership() *migration.State { return ks.shard.ownership }

// SetOwnership replaces the ownership, and with it the slots that are hidden and frozen. A Keyspace
// without Config.Slots keeps its keys by slot from then on.
func (ks *Keyspace) SetOwnership(s *migration.State) {
	ks.cannotUndo()
	before := ks.shard.ownership
	ks.shard.ownership = s
	switch {
	case s == nil:
		ks.setExempt(nil)
	case !s.SameAccess(before):
		ks.divideBySlot()
		ks.setExempt(&exemptSlots{frozen: s.Frozen(), hidden: s.Hidden(), kept: s.Kept()})
	}
}

// storedSlots are the slots in which the shard is expected to have keys.
func (ks *Keyspace) storedSlots() slot.Set {
	if s := ks.shard.ownership; s != nil {
		return s.Owned().Union(s.Hidden())
	}
	return slot.All()
}
