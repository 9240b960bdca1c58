package keyspace

import "maps"

// shardLog is the part of an Undo for the state outside databases.
type shardLog struct {
	onUndo func(revert func(), bytes int) // Undo.add

	// As they were at Begin.
	notify    *NotifyOverride
	restore   *Restore
	progress  RestoreProgress
	importing Import
}

func (u *Undo) saveShard() {
	ks := u.ks
	ks.hookShard(u.onUndo)
	u.notify, u.restore, u.importing = ks.shard.notify, ks.shard.restore, maps.Clone(ks.importing)
	if u.restore != nil {
		u.progress = u.restore.RestoreProgress
	}
}

func (u *Undo) restoreShard() {
	ks := u.ks
	ks.shard.notify, ks.shard.restore, ks.importing = u.notify, u.restore, u.importing
	if u.restore != nil {
		u.restore.RestoreProgress = u.progress
	}
}

func (ks *Keyspace) hookShard(onUndo func(revert func(), bytes int)) {
	ks.libraries.OnUndo, ks.shard.scripts.OnUndo, ks.indexes.onUndo = onUndo, onUndo, onUndo
}

// willChange precedes every change. The first one copies the maps, which are small.
func (x *Indexes) willChange() {
	if x.onUndo == nil {
		return
	}
	const entrySize = 64
	definitions, aliases := maps.Clone(x.definitions), maps.Clone(x.aliases)
	x.onUndo(func() {
		x.definitions, x.aliases = definitions, aliases
		x.version++
	}, entrySize*(len(definitions)+len(aliases)))
	x.onUndo = nil
}
