package keyspace

import "github.com/redoubtdb/redoubt/internal/storage/scriptset"

// Shard state is what clients have told a primary and expect every later primary to know, although
// it is not data. The log and snapshots carry it. It belongs to no database, FlushAll leaves it,
// and it counts neither in the digest nor in MemoryUsed.

// shardState is the shard state of a Keyspace.
type shardState struct {
	scripts scriptset.Set
	notify  *NotifyOverride
	restore *Restore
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

// NotifyOverride is nil if no client has set notify-keyspace-events on a primary.
func (ks *Keyspace) NotifyOverride() *NotifyOverride { return ks.shard.notify }

// SetNotifyOverride replaces the override.
func (ks *Keyspace) SetNotifyOverride(o NotifyOverride) { ks.shard.notify = &o }
