package rdb

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/scriptset"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

// The aux fields that hold shard state (see package keyspace). Redis and earlier versions of
// Redoubt skip them.
const (
	// auxScript is a script's source. There is one field per script, least recently used first.
	auxScript = "redoubt-script"
	// auxNotify is the two fields of a keyspace.NotifyOverride, separated by a space.
	auxNotify = "redoubt-notify"
	// auxRestore is a keyspace.Restore in JSON.
	auxRestore = "redoubt-restore"
	// auxOwnership is a migration.State in JSON. Only shards of a sharded cluster have it.
	auxOwnership = "redoubt-ownership"
	// auxReplyGeneration is the generation of the replyset.Set in decimal, unless that is 0. It precedes auxReplies.
	auxReplyGeneration = "redoubt-reply-generation"
	// auxReplies is one record of that set.
	auxReplies = "redoubt-replies"
)

func (e *encoder) shardState(ks *keyspace.Keyspace) {
	e.indexes(ks.Indexes())
	for source := range ks.Scripts().Sources() {
		e.aux(auxScript, source)
	}
	if o := ks.NotifyOverride(); o != nil {
		e.aux(auxNotify, o.Value+" "+o.Replaces)
	}
	if r := ks.Restore(); r != nil {
		text, _ := json.Marshal(r) // it consists of numbers and strings
		e.aux(auxRestore, string(text))
	}
	if s := ks.Ownership(); s != nil {
		e.aux(auxOwnership, string(s.Encode()))
	}
	if g := ks.Replies().Generation(); g > 0 {
		e.aux(auxReplyGeneration, strconv.FormatUint(g, 10))
	}
	for record := range ks.Replies().Encoded() {
		e.aux(auxReplies, string(record))
	}
}

// replies loads auxReplyGeneration or auxReplies. They are never skipped: a write without its record would run again.
func (d *decoder) replies(name string, value []byte) error {
	if name == auxReplies {
		if d.ks.Replies().Load(value) {
			return nil
		}
	} else if g, err := strconv.ParseUint(string(value), 10, 64); err == nil {
		d.ks.Replies().Reset(g)
		return nil
	}
	return fmt.Errorf("%w: malformed %s", ErrCorrupt, name)
}

// ownership loads auxOwnership. Without it the shard would serve keys that are not its own, so it is
// never skipped.
func (d *decoder) ownership(value []byte) error {
	s, err := migration.Parse(value)
	if err != nil {
		return fmt.Errorf("%w: %s: %w", ErrCorrupt, auxOwnership, err)
	}
	if err := d.drain(); err != nil { // no batch may be on its way while the tables change
		return err
	}
	d.ks.SetOwnership(s)
	return nil
}

// shardState loads an aux field that holds shard state, and reports whether it is one.
func (d *decoder) shardState(name string, value []byte) bool {
	switch name {
	case auxScript:
		d.ks.Scripts().Put(scriptset.Sum(value), string(value))
	case auxNotify:
		var o keyspace.NotifyOverride
		o.Value, o.Replaces, _ = strings.Cut(string(value), " ")
		d.ks.SetNotifyOverride(o)
	case auxRestore:
		r := new(keyspace.Restore)
		if json.Unmarshal(value, r) != nil {
			return false // like any aux field that is not understood
		}
		d.ks.SetRestore(r)
	default:
		return d.indexes(name, value)
	}
	return true
}
