package routing

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// KeySlot is the slot of a set of keys. The zero value stands for no keys.
type KeySlot int32

// severalSlots is the KeySlot of keys that are not in one slot.
const severalSlots KeySlot = -1

func slotOfKey(key []byte) KeySlot { return KeySlot(slot.Of(key) + 1) }

// number returns the slot, if there is exactly one.
func (k KeySlot) number() int { return int(k) - 1 }

// Join returns the KeySlot of the keys of both.
func (k KeySlot) Join(other KeySlot) KeySlot {
	switch {
	case k == 0:
		return other
	case other == 0 || other == k:
		return k
	}
	return severalSlots
}

// maxScratchKeys bounds the buffer that KeysOf keeps between calls.
const maxScratchKeys = 64

// KeysOf returns the keys and shard channels of a request, valid until the next call. If they cannot be
// found, the command's handler reports the error.
func (r *Router) KeysOf(cmd *command.Command, args [][]byte) []command.KeyPos {
	keys, err := cmd.AppendKeys(r.keys[:0], args)
	if cap(keys) <= maxScratchKeys {
		r.keys = keys
	}
	if err != nil {
		return nil
	}
	return keys
}

// SlotOf returns the slot of a request's keys.
func (r *Router) SlotOf(cmd *command.Command, args [][]byte) (at KeySlot) {
	switch {
	case len(cmd.KeySpecs) == 0:
		return 0
	case cmd.First > 0 && cmd.First == cmd.Last && cmd.First < len(args) && cmd.Flags&command.MovableKeys == 0:
		return slotOfKey(args[cmd.First])
	}
	for _, k := range r.KeysOf(cmd, args) {
		if at = at.Join(slotOfKey(args[k.Index])); at == severalSlots {
			break
		}
	}
	return at
}
