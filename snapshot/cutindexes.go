package snapshot

import (
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// Index definitions belong to the owner of command.IndexSlot. Other shards have copies that may be stale, and
// merging those would revive a dropped index.

// ownsIndexes reports whether a shard with these slots has the definitions. The slots of a cut are always valid.
func ownsIndexes(slots string) bool {
	set, err := slot.ParseSet(slots)
	return err != nil || set.Has(command.IndexSlot)
}

// dropIndexCopies removes the definitions from a shard that is about to be merged with their owner.
func dropIndexCopies(st *replay, slots string) {
	if !ownsIndexes(slots) {
		st.unaccepted = unacceptedIndexes(st.ks)
		*st.ks.Indexes() = keyspace.Indexes{}
	}
}

// unacceptedIndexes returns the definitions whose first build is pending or has failed.
func unacceptedIndexes(ks *keyspace.Keyspace) []*keyspace.IndexDefinition {
	return slices.DeleteFunc(ks.Indexes().All(), func(d *keyspace.IndexDefinition) bool { return d.Build.Accepted() })
}

// mergeIndexBuilds adds other shards' unacceptedIndexes to the owner's definitions. An index stays accepted only if
// every shard has accepted it.
func mergeIndexBuilds(owned *keyspace.Indexes, unaccepted []*keyspace.IndexDefinition) {
	for _, other := range unaccepted {
		if d := owned.Get(other.Name); d != nil && d.Build.State != keyspace.IndexFailed && slices.Equal(d.Args, other.Args) {
			owned.Put(other)
		}
	}
}

// refreshIndexCopies gives a shard the owner's definitions. It keeps the builds of those that it has already.
func refreshIndexCopies(copies, owned *keyspace.Indexes) {
	var next keyspace.Indexes
	for _, d := range owned.All() {
		if own := copies.Get(d.Name); own != nil && slices.Equal(own.Args, d.Args) {
			d = own
		}
		next.Put(d)
	}
	for _, alias := range owned.Aliases() {
		name, _ := owned.Alias(alias)
		next.SetAlias(alias, name)
	}
	*copies = next
}

// indexOwnerFirst reorders the parts of a cut, so that the others can be stored with the owner's definitions.
func indexOwnerFirst(parts []*cutPart) {
	i := slices.IndexFunc(parts, func(p *cutPart) bool { return p.slots.Has(command.IndexSlot) })
	parts[0], parts[i] = parts[i], parts[0]
}
