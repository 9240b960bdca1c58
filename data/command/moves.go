package command

import (
	"encoding/json"
	"iter"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

// The effects of moving slots between shards, from level.Slots on. They are shard state.
const (
	// EffectMigrate has no argument. It begins a unit that copies keys from another shard, or deletes
	// hidden ones. Such a unit changes nothing that a client can see, and no Listener hears of it.
	EffectMigrate = statePrefix + "MIGRATE"

	effectSlots   = statePrefix + "SLOTS"   // the shard's whole migration.State, as JSON
	effectAdvance = statePrefix + "ADVANCE" // the index of a move in that state, and its source position as JSON
)

// IsMigration reports whether a unit's first effect is EffectMigrate.
func IsMigration(args [][]byte) bool { return string(args[0]) == EffectMigrate }

// OwnershipEffect returns the effect that turns a shard's ownership from before, which may be nil, into after.
func OwnershipEffect(before, after *migration.State) [][]byte {
	if after.SameAccess(before) {
		for i := range after.Moves() {
			if at := after.Moves()[i].Position; at != before.Moves()[i].Position {
				text, _ := json.Marshal(at) // of numbers
				return [][]byte{[]byte(effectAdvance), strconv.AppendInt(nil, int64(i), 10), text}
			}
		}
	}
	return [][]byte{[]byte(effectSlots), after.Encode()}
}

// LoggedOwnership returns the state that an effect sets as a whole, or nil if it is no such effect.
func LoggedOwnership(args [][]byte) *migration.State {
	if len(args) != 2 || string(args[0]) != effectSlots {
		return nil
	}
	st, _ := migration.Parse(args[1]) // a Replayer then reports ErrBadEffect
	return st
}

// applyMoveEffect applies an effect of a move, and reports whether it is a valid one.
func applyMoveEffect(ks *keyspace.Keyspace, args [][]byte) bool {
	if IsMigration(args) {
		return len(args) == 1
	}
	if st := LoggedOwnership(args); st != nil {
		ks.SetOwnership(st)
		return true
	}
	st := ks.Ownership()
	if string(args[0]) != effectAdvance || len(args) != 3 || st == nil {
		return false
	}
	var at migration.Position
	i, err := strconv.Atoi(string(args[1]))
	if err != nil || i < 0 || i >= len(st.Moves()) || json.Unmarshal(args[2], &at) != nil {
		return false
	}
	ks.SetOwnership(st.Advance(&st.Moves()[i], at, at))
	return true
}

// ChangesDatabases reports whether an effect changes keys that it does not name.
func ChangesDatabases(args [][]byte) bool {
	return slices.ContainsFunc([]string{"FLUSHALL", "FLUSHDB", "SWAPDB"}, func(name string) bool { return EqualFold(args[0], name) })
}

// SeparableBy returns the number of arguments per key of an effect whose keys do not depend on each other, and otherwise 0.
func SeparableBy(args [][]byte) int {
	switch {
	case EqualFold(args[0], "DEL"):
		return 1
	case EqualFold(args[0], "MSET"):
		return 2
	}
	return 0
}

// EffectSlots yields the slot of each key that an effect reads or writes.
func (t *Table) EffectSlots(args [][]byte) iter.Seq[int] {
	return func(yield func(int) bool) {
		cmd, err := t.Lookup(args)
		if err != nil || len(cmd.KeySpecs) == 0 {
			return
		}
		if cmd.First > 0 && cmd.First == cmd.Last && cmd.Flags&MovableKeys == 0 {
			yield(slot.Of(args[cmd.First]))
			return
		}
		keys, _ := cmd.AppendKeys(nil, args) // an effect that was logged is well formed
		for _, k := range keys {
			if !yield(slot.Of(args[k.Index])) {
				return
			}
		}
	}
}
