package snapshot

import (
	"slices"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/keyspace"
)

// Index definitions belong to the owner of command.IndexSlot. Other shards have copies that may be stale, and
// merging those would revive a dropped index.

// ownsIndexes reports whether a shard with these slots has the definitions. The slots of a cut are always valid.
func ownsIndexes(slots string) bool {
	set, err := slot.ParseSet(slots)
	return err != nil || set.Has(command.IndexSlot)
}

// dropIndexCopies removes the definitions from a shard that is about to be merged with their owner.
func dropIndexCopies(ks *keyspace.Keyspace, slots string) {
	if !ownsIndexes(slots) {
		*ks.Indexes() = keyspace.Indexes{}
	}
}

// indexOwnerFirst reorders the parts of a cut, so that the others can be stored with the owner's definitions.
func indexOwnerFirst(parts []*cutPart) {
	i := slices.IndexFunc(parts, func(p *cutPart) bool { return p.slots.Has(command.IndexSlot) })
	parts[0], parts[i] = parts[i], parts[0]
}
