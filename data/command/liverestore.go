package command

import (
	"encoding/json"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// What live restores need of this package. The command LIVERESTORE itself belongs to the engine.

// StagingPrefix and a restore's ID name the key in which it builds a value that does not fit in one request.
const StagingPrefix = "redoubt-restore:"

// The effects on the shard's last restore, from level.Restores on. Each has one argument, in JSON.
const (
	effectRestore         = statePrefix + "RESTORE"         // a keyspace.Restore
	effectRestoreProgress = statePrefix + "RESTOREPROGRESS" // a keyspace.RestoreProgress
)

// BeginRestore makes r the shard's last restore.
func (c *Ctx) BeginRestore(r *keyspace.Restore) {
	c.KS.SetRestore(r)
	c.jsonEffect(effectRestore, r)
}

// AdvanceRestore sets the progress of the shard's last restore.
func (c *Ctx) AdvanceRestore(p keyspace.RestoreProgress) {
	c.KS.Restore().RestoreProgress = p
	c.jsonEffect(effectRestoreProgress, p)
}

func (c *Ctx) jsonEffect(name string, v any) {
	text, _ := json.Marshal(v) // both types consist of numbers and strings
	c.EffectIn(0, []byte(name), text)
}

// replayRestore applies an effect on the shard's last restore, and reports whether it is a valid one.
func replayRestore(ks *keyspace.Keyspace, name string, text []byte) bool {
	if name == effectRestore {
		ks.SetRestore(new(keyspace.Restore))
		return json.Unmarshal(text, ks.Restore()) == nil
	}
	return name == effectRestoreProgress && ks.Restore() != nil && json.Unmarshal(text, &ks.Restore().RestoreProgress) == nil
}

// Dumped is the value of a dump, decoded but not stored yet.
type Dumped struct {
	restored
	key, dump []byte
}

// PrepareDump is the Preparer of a request whose first large argument is the dump of a key.
func PrepareDump(key, dump []byte, cfg keyspace.Config) Prepared {
	return prepareRestore([][]byte{wordRESTORE, key, wordZero, dump}, cfg)
}

// ReadDump decodes a dump among the request's arguments, unless PrepareDump has.
func (c *Ctx) ReadDump(key, dump []byte) (Dumped, error) {
	aside, ok := restored{}, false
	if first := FirstLarge(c.Args); len(first) > 0 && len(first) == len(dump) && &first[0] == &dump[0] {
		aside, ok = c.prepared().(restored)
	}
	if !ok || aside.cfg != *c.KS.Config() {
		aside = restore(c.KS, [][]byte{wordRESTORE, key, wordZero, dump})
	}
	return Dumped{aside, key, dump}, aside.err
}

// Ref is the value.
func (d Dumped) Ref() keyspace.Ref {
	ref, _ := d.Lookup(d.key)
	return ref
}

// StoreDump does what RESTORE with REPLACE and ABSTTL does, for an expiry that has not passed.
func (c *Ctx) StoreDump(d Dumped, expireAt int64) {
	c.db().Delete(d.key)
	c.db().Adopt(d.DB, d.key, expireAt)
	c.Effect(wordRESTORE, d.key, c.digits(max(expireAt, 0)), d.dump, wordABSTTL, wordREPLACE)
	c.Changed(EventGeneric, "restore", d.key)
}

// StoreStaged replaces a key with the staging key, which exists and has no expiry.
func (c *Ctx) StoreStaged(staging, key []byte, expireAt int64) {
	c.db().Rename(staging, key)
	c.Effect(wordRENAME, staging, key)
	if expireAt != keyspace.NoExpire {
		c.db().SetExpire(key, expireAt)
		c.Effect(wordPEXPIREAT, key, c.digits(expireAt))
	}
	c.Changed(EventGeneric, "del", staging)
	c.Changed(EventGeneric, "restore", key)
}

// DeleteIn does what DEL does, in any database.
func (c *Ctx) DeleteIn(db int, key []byte) { c.drop(db, key, EventGeneric, "del") }
