package changes

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/datatype"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/wal"
)

// Delta is what one effect did to one key. Its size depends on the change, not on the size of the key, and applying
// it takes no knowledge of Redis commands.
type Delta struct {
	DB   int    `json:"db"`
	Key  Bytes  `json:"key"`
	Type string `json:"type"` // as TYPE reports it; "none": the key no longer exists
	Edit
	ExpiresAt int64 `json:"expires_at,omitempty"` // Unix milliseconds
}

// Edit is the part of a Delta that describes the content. With nothing but a Length, the content is unchanged.
type Edit struct {
	// Length is the number of elements after the effect, or of bytes in a string.
	Length int `json:"length"`
	// Value replaces the content. It has the form of Value.Value.
	Value json.RawMessage `json:"value,omitempty"`
	// CopyOf replaces the content with that of another key, whose own delta, if any, comes later.
	CopyOf *KeyName `json:"copy_of,omitempty"`
	// Upserts are the new and changed elements of a hash, set, sorted set or stream, in the form of Value.
	Upserts json.RawMessage `json:"upserts,omitempty"`
	// Deletes are the fields, members or entry IDs that were removed.
	Deletes []Bytes `json:"deletes,omitempty"`
	// Splices edit a list, one after the other.
	Splices []Splice `json:"splices,omitempty"`
	// Patches overwrite parts of a string, after it has been padded with zero bytes or cut to Length.
	Patches []Patch `json:"patches,omitempty"`
	// JSONPatch edits a JSON document, as in RFC 6902.
	JSONPatch []Operation `json:"json_patch,omitempty"`
	// FieldsExpireAt has those hash fields of Value or Upserts that expire, as in Value.
	FieldsExpireAt json.RawMessage `json:"fields_expire_at,omitempty"`
}

// KeyName identifies a key.
type KeyName struct {
	DB  int   `json:"db"`
	Key Bytes `json:"key"`
}

// size estimates the encoded size in bytes.
func (d *Delta) size() int {
	n := len(d.Key) + len(d.Value) + len(d.Upserts) + len(d.FieldsExpireAt) + sizeOf(d.Deletes)
	for _, s := range d.Splices {
		n += perElement + sizeOf(s.Insert)
	}
	for _, op := range d.JSONPatch {
		n += perElement + len(op.Path) + len(op.Value)
	}
	for _, p := range d.Patches {
		n += perElement + len(p.Bytes)
	}
	return n
}

// A diff completes an edit once its effect has been applied. It reports false if it cannot account for the new value,
// which is then sent whole. A nil diff always means the whole value.
type diff func(e *Edit, after keyspace.Ref) bool

func unchanged(*Edit, keyspace.Ref) bool { return true }

// differ applies effects to a keyspace and describes what they did.
type differ struct {
	data   *keyspace.Keyspace
	replay interface{ Apply([]wal.Effect) error }
	filter filter
}

// apply applies an effect, and returns the deltas of the given keys.
func (d differ) apply(f wal.Effect, keys []KeyName) ([]Delta, error) {
	diffs := make([]diff, len(keys))
	if len(keys) > 0 {
		cmd, err := table().Lookup(f.Args)
		if err != nil {
			return nil, err
		}
		for i, key := range keys {
			diffs[i] = d.prepare(cmd, f, key)
		}
	}
	if err := d.replay.Apply([]wal.Effect{f}); err != nil {
		return nil, err
	}
	var existing, deleted []Delta
	for i, key := range keys {
		after, ok := lookup(d.data, key)
		if !ok {
			deleted = append(deleted, Delta{DB: key.DB, Key: key.Key, Type: "none"})
			continue
		}
		edit := Edit{Length: datatype.Length(after)}
		if diffs[i] == nil || !diffs[i](&edit, after) {
			edit = Edit{Length: edit.Length, Value: datatype.JSON(after), FieldsExpireAt: datatype.ExpiriesJSON(datatype.FieldExpiries(after))}
		}
		existing = append(existing, Delta{DB: key.DB, Key: key.Key, Type: after.Type().String(), Edit: edit, ExpiresAt: max(after.ExpireAt(), 0)})
	}
	return append(existing, deleted...), nil
}

// prepare notes what the delta of a key needs from before the effect. An effect that it does not know is taken to
// replace the value, which is always correct.
func (d differ) prepare(cmd *command.Command, f wal.Effect, key KeyName) diff {
	before, exists := lookup(d.data, key)
	switch cmd.Name {
	case "pexpireat", "persist":
		return unchanged
	case "rename", "copy", "move":
		if !d.filter.wantsDB(f.DB) || !d.filter.wantsKey(f.Args[1]) {
			return nil // the consumer has never seen the source
		}
		return func(e *Edit, _ keyspace.Ref) bool {
			e.CopyOf = &KeyName{f.DB, clone(f.Args[1])}
			return true
		}
	case "append", "setrange", "setbit", "bitfield", "pfadd", "pfmerge", "pfdebug":
		var text []byte
		if exists {
			text = before.Str()
		}
		return stringDiff(cmd.Name, f.Args, text)
	}
	if !exists {
		return nil
	}
	switch t := before.Type(); {
	case t == keyspace.TypeList:
		return listDiff(cmd.Name, f.Args, key.Key, before.List())
	case t == keyspace.TypeHash && cmd.Categories&command.CatHash != 0:
		return hashDiff(f.Args[2:], before.Hash())
	case t == keyspace.TypeSet && slices.Contains([]string{"sadd", "srem", "smove"}, cmd.Name):
		return setDiff(f.Args[2:], before.Set())
	case t == keyspace.TypeZSet && slices.Contains([]string{"zadd", "zrem"}, cmd.Name):
		return zsetDiff(f.Args[2:], before.ZSet())
	case t == keyspace.TypeZSet && rangeReaders[cmd.Name] != "":
		return zsetDiff(d.readRange(rangeReaders[cmd.Name], f), before.ZSet())
	case t == keyspace.TypeJSON && cmd.Categories&command.CatJSON != 0:
		return documentDiff(cmd.Name, f.Args[2:], before.JSON().Root())
	case t == keyspace.TypeStream && cmd.Categories&command.CatStream != 0:
		return streamDiff(cmd.Name, f.Args, before.Stream())
	}
	return nil
}

// change applies a unit, and returns its change with deltas.
func (d differ) change(u unit) (Change, error) {
	type mention struct {
		logged, db int
		key        string
	}
	keys, effects, seen := map[int][]KeyName{}, map[int]int{}, map[mention]bool{}
	c, err := d.filter.change(u, func(k changedKey) {
		if m := (mention{k.logged, k.DB, string(k.Key)}); !seen[m] {
			seen[m], keys[k.logged], effects[k.logged] = true, append(keys[k.logged], k.KeyName), k.effect
		}
	})
	if err != nil {
		return c, err
	}
	for i, f := range u.effects {
		deltas, err := d.apply(f, keys[i])
		if err != nil {
			return c, fmt.Errorf("apply entry %d: %w", c.Seq, err)
		}
		if len(deltas) > 0 {
			c.Effects[effects[i]].Deltas = deltas
		}
	}
	return c, nil
}

// rebuild adds deltas to the effects that recreate one key. It applies them to the differ's keyspace, which is empty
// before and after.
func (d differ) rebuild(effects []Effect) error {
	key := KeyName{effects[0].DB, effects[0].Keys[0]}
	for i, f := range effects {
		args := make([][]byte, len(f.Command))
		for j, a := range f.Command {
			args[j] = a
		}
		deltas, err := d.apply(wal.Effect{DB: key.DB, Args: args}, []KeyName{key})
		if err != nil {
			return err
		}
		effects[i].Deltas = deltas
	}
	return d.replay.Apply([]wal.Effect{{DB: key.DB, Args: [][]byte{[]byte("DEL"), key.Key}}})
}
