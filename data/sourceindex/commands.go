package sourceindex

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/search/schema"
)

// Concerns reports whether a command of this name may change a catalog.
func Concerns(name []byte) bool {
	return slices.ContainsFunc([]string{"FT.", "_FT.", "FLUSH", "SWAPDB"}, func(prefix string) bool {
		return len(name) >= len(prefix) && bytes.EqualFold(name[:len(prefix)], []byte(prefix))
	})
}

// Apply follows a command that the server has run in a database and replicated. It reports whether that
// was all the command did, so that it changes no key.
func (c *Catalog) Apply(db int, command [][]byte) (done bool) {
	if !Concerns(command[0]) {
		return false
	}
	name := strings.TrimPrefix(strings.ToUpper(string(command[0])), "_")
	var args []string
	for _, a := range command[1:] {
		args = append(args, string(a))
	}
	switch {
	case name == "FLUSHALL" || name == "FLUSHDB":
		maps.DeleteFunc(c.indexes, func(_ id, x *index) bool {
			return x.scope == ofServer || x.scope == ofDatabase && (name == "FLUSHALL" || x.db == db)
		})
	case name == "SWAPDB" && len(args) == 2:
		c.swap(args[0], args[1])
	case len(args) > 0:
		return c.define(name, id{db, args[0]}, args[1:])
	}
	return false
}

// define applies an FT command, whose first argument is in first.
func (c *Catalog) define(command string, first id, args []string) (done bool) {
	switch x := c.find(first); command {
	case "FT._CREATEIFNX":
		if c.indexes[first] == nil {
			c.put(&index{id: first, args: args})
		}
	case "FT.CREATE":
		c.put(&index{id: first, scope: ofDatabase, args: schema.WithValkeyDefaults(args)})
	case "FT.INTERNAL_UPDATE":
		c.valkeyUpdate(first.name, args)
	case "FT.ALTER", "FT._ALTERIFNX":
		if x != nil {
			x.alter(args)
		}
	case "FT.DROPINDEX", "FT._DROPINDEXIFX", "FT.DROP", "FT._DROPIFX":
		if x != nil {
			delete(c.indexes, x.id)
		}
		// Current versions replicate the deletion of documents separately.
		return len(args) == 0 && strings.Contains(command, "INDEX") || len(args) == 1 && strings.HasSuffix(strings.ToUpper(args[0]), "KEEPDOCS")
	case "FT.ALIASADD", "FT._ALIASADDIFNX", "FT.ALIASUPDATE", "FT.ALIASDEL", "FT._ALIASDELIFX":
		c.setAlias(first, args)
	case "FT.SYNUPDATE", "FT.SYNADD":
		if x != nil {
			x.lacks("FT.SYNUPDATE")
		}
	case "FT.DICTADD":
		c.addDictionaries()
	case "FT.DICTDEL":
	default:
		return false
	}
	return true
}

// find resolves a name or an alias. RediSearch finds its indexes from any database.
func (c *Catalog) find(at id) *index {
	if x := c.indexes[at]; x != nil {
		return x
	}
	for _, x := range c.indexes {
		if x.db == 0 && (x.scope == ofServer && x.name == at.name || slices.Contains(x.aliases, at.name)) {
			return x
		}
	}
	return nil
}

// setAlias points an alias at the index that target names, or removes it.
func (c *Catalog) setAlias(alias id, target []string) {
	for _, x := range c.indexes {
		x.aliases = slices.DeleteFunc(x.aliases, func(a string) bool { return a == alias.name })
	}
	for _, name := range target {
		if x := c.find(id{alias.db, name}); x != nil {
			x.aliases = append(x.aliases, alias.name)
		}
	}
}

func (x *index) alter(args []string) {
	a := schema.NewArgs(args)
	if a.Take("SKIPINITIALSCAN"); !a.Take("SCHEMA") || !a.Take("ADD") {
		x.lacks("FT.ALTER with " + a.Keyword())
		return
	}
	extended, err := schema.Extend(x.args, a.Rest())
	if x.reject(err); err == nil {
		x.args = extended
	}
}

// swap moves the indexes of valkey-search with their databases.
func (c *Catalog) swap(first, second string) {
	a, errA := strconv.Atoi(first)
	b, errB := strconv.Atoi(second)
	if errA != nil || errB != nil {
		return
	}
	all := c.sorted()
	clear(c.indexes)
	for _, x := range all {
		if x.scope != ofServer && (x.db == a || x.db == b) {
			x.db = a + b - x.db
		}
		c.indexes[x.id] = x
	}
}
