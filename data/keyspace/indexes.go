package keyspace

import (
	"maps"
	"slices"
	"strings"
)

// IndexDefinition is a search index as the log and snapshots carry it. It never changes once stored.
type IndexDefinition struct {
	Name string
	// Args are the arguments of FT.CREATE after the name, followed by the fields that FT.ALTER has added.
	Args []string
	// Build is this shard's own. It is not copied to other shards with the definition.
	Build IndexBuild
}

// Indexes are the definitions and aliases of search indexes. They are shard state: the indexes
// themselves are derived from database 0 by each node. The zero value is empty.
type Indexes struct {
	definitions map[string]*IndexDefinition
	aliases     map[string]string
	version     uint64
	onUndo      func(revert func(), bytes int) // see willChange
}

// Indexes returns the definitions of search indexes.
func (ks *Keyspace) Indexes() *Indexes { return &ks.indexes }

// Len is the number of definitions.
func (x *Indexes) Len() int { return len(x.definitions) }

// Version changes whenever a definition does.
func (x *Indexes) Version() uint64 { return x.version }

// Get returns the definition of that name, or nil. It does not follow aliases.
func (x *Indexes) Get(name string) *IndexDefinition { return x.definitions[name] }

// Resolve is Get for a name or an alias.
func (x *Indexes) Resolve(name string) *IndexDefinition {
	if target, ok := x.aliases[name]; ok {
		name = target
	}
	return x.definitions[name]
}

// All returns the definitions, sorted by name.
func (x *Indexes) All() []*IndexDefinition {
	return slices.SortedFunc(maps.Values(x.definitions), func(a, b *IndexDefinition) int { return strings.Compare(a.Name, b.Name) })
}

// Put adds or replaces a definition.
func (x *Indexes) Put(d *IndexDefinition) {
	x.willChange()
	if x.definitions == nil {
		x.definitions = map[string]*IndexDefinition{}
	}
	x.definitions[d.Name] = d
	x.version++
}

// Delete removes a definition and its aliases.
func (x *Indexes) Delete(name string) {
	x.willChange()
	delete(x.definitions, name)
	maps.DeleteFunc(x.aliases, func(_, target string) bool { return target == name })
	x.version++
}

// Alias returns the name of the index that an alias stands for.
func (x *Indexes) Alias(alias string) (name string, ok bool) {
	name, ok = x.aliases[alias]
	return name, ok
}

// Aliases returns all aliases, sorted.
func (x *Indexes) Aliases() []string { return slices.Sorted(maps.Keys(x.aliases)) }

// SetAlias adds or redirects an alias.
func (x *Indexes) SetAlias(alias, name string) {
	x.willChange()
	if x.aliases == nil {
		x.aliases = map[string]string{}
	}
	x.aliases[alias] = name
}

// DeleteAlias removes an alias.
func (x *Indexes) DeleteAlias(alias string) {
	x.willChange()
	delete(x.aliases, alias)
}

// SetIndexMemory sets the bytes that the derived indexes take. They count in MemoryUsed.
func (ks *Keyspace) SetIndexMemory(bytes int64) { ks.indexMemory = bytes }

// IndexMemory is the part of MemoryUsed that search indexes take.
func (ks *Keyspace) IndexMemory() int64 { return ks.indexMemory }

// WillChange announces that the value of a key may be about to change in place; see Keyspace.BeforeChange.
// Deleting or replacing a value leaves its Object intact, and needs no announcement.
func (ks *Keyspace) WillChange(key []byte, o Object) {
	if ks.BeforeChange != nil && o != nil {
		ks.BeforeChange(key, o)
	}
}

// Copy returns a deep copy of an object that is in no database and counts in no MemoryUsed.
func (ks *Keyspace) Copy(o Object) Object { return o.clone(&account{cfg: &ks.cfg}) }
