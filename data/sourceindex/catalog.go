// Package sourceindex tracks the search indexes of a server that is being imported. It reads the definitions of
// RediSearch and valkey-search from RDB files and replicated commands, and turns them into arguments of FT.CREATE.
//
// An index is imported only if Redoubt supports its whole definition. Any other is kept by name, with the reason.
package sourceindex

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// Catalog is the indexes of one server. The zero Catalog is empty.
type Catalog struct {
	indexes map[id]*index
}

type id struct {
	db   int
	name string
}

// Entries for what has no name. No index is in a negative database.
var (
	unreadable   = id{-1, "unreadable"}
	dictionaries = id{-1, "dictionaries"}
)

// scope says which commands of the source drop an index. The values are stored.
type scope int

const (
	ofServer   scope = iota // RediSearch: any flush
	ofDatabase              // valkey-search: a flush of its database
	ofCluster               // valkey-search with its coordinator: no flush
)

type index struct {
	id
	scope   scope
	args    []string // of FT.CREATE, after the name
	aliases []string
	problem string // why it is not imported
}

func (x *index) add(args ...any) {
	for _, a := range args {
		x.args = append(x.args, fmt.Sprint(a))
	}
}

func (x *index) addList(option string, list []string) {
	x.add(option, len(list))
	x.args = append(x.args, list...)
}

func (x *index) addIf(set bool, args ...any) {
	if set {
		x.add(args...)
	}
}

// reject records the first reason for not importing the index.
func (x *index) reject(err error) {
	if err != nil && x.problem == "" {
		x.problem = printable.Line(strings.TrimPrefix(err.Error(), "ERR "))
	}
}

func (x *index) lacks(feature string) { x.reject(errors.New(feature + " is not supported")) }

// put validates an index, and adds or replaces it.
func (c *Catalog) put(x *index) {
	_, err := schema.Parse(x.args)
	if x.reject(err); c.indexes == nil {
		c.indexes = map[id]*index{}
	}
	c.indexes[x.id] = x
}

func (c *Catalog) sorted() []*index {
	return slices.SortedFunc(maps.Values(c.indexes), func(a, b *index) int { return cmp.Or(cmp.Compare(a.db, b.db), cmp.Compare(a.name, b.name)) })
}

// Of returns the catalog of a shard's own definitions.
func Of(own *keyspace.Indexes) *Catalog {
	c := &Catalog{indexes: map[id]*index{}}
	for _, d := range own.All() {
		c.indexes[id{0, d.Name}] = &index{id: id{0, d.Name}, args: d.Args}
	}
	for _, alias := range own.Aliases() {
		name, _ := own.Alias(alias)
		if x := c.indexes[id{0, name}]; x != nil {
			x.aliases = append(x.aliases, alias)
		}
	}
	return c
}

// Names returns the sorted names of all indexes of database 0, and whether all could be read.
func (c *Catalog) Names() (names []string, complete bool) {
	for _, x := range c.sorted() {
		if x.db == 0 {
			names = append(names, x.name)
		}
	}
	return names, c.indexes[unreadable] == nil
}

// Unsupported has a line for each index that cannot be imported.
func (c *Catalog) Unsupported() []string {
	_, unsupported := c.divide()
	return unsupported
}

func (c *Catalog) divide() (supported []*index, unsupported []string) {
	aliases := 0
	for _, x := range c.sorted() {
		problem := x.problem
		switch {
		case x.db < 0:
			unsupported = append(unsupported, problem)
			continue
		case x.db > 0:
			problem = fmt.Sprintf("it is in database %d, not 0", x.db)
		case problem != "":
		case max(len(supported)+1, aliases+len(x.aliases)) > schema.MaxIndexes:
			problem = fmt.Sprintf("there may be %d indexes, and as many aliases", schema.MaxIndexes)
		default:
			supported, aliases = append(supported, x), aliases+len(x.aliases)
			continue
		}
		unsupported = append(unsupported, fmt.Sprintf("the search index %.100q (%s)", x.name, problem))
	}
	return supported, unsupported
}

// UnsupportedError is the rdb.ErrUnsupported of indexes. It has the lines of Catalog.Unsupported.
type UnsupportedError []string

func (e UnsupportedError) Error() string { return "cannot import " + strings.Join(e, ", ") }

// Unwrap is rdb.ErrUnsupported.
func (UnsupportedError) Unwrap() error { return rdb.ErrUnsupported }

// Check returns an UnsupportedError unless all indexes can be imported.
func (c *Catalog) Check() error {
	if lines := c.Unsupported(); lines != nil {
		return UnsupportedError(lines)
	}
	return nil
}

// AddTo adds the supported indexes and their aliases. It replaces nothing, and returns a line for each name that has
// another meaning already.
func (c *Catalog) AddTo(to *keyspace.Indexes) (conflicts []string) {
	supported, _ := c.divide()
	for _, x := range supported {
		if had := to.Resolve(x.name); had == nil {
			to.Put(&keyspace.IndexDefinition{Name: x.name, Args: x.args})
		} else if !slices.Equal(had.Args, x.args) {
			conflicts = append(conflicts, fmt.Sprintf("the search index %.100q (the cluster keeps its index of that name)", x.name))
		}
		target := to.Resolve(x.name)
		for _, alias := range x.aliases {
			if had := to.Resolve(alias); had == nil {
				to.SetAlias(alias, target.Name)
			} else if had != target {
				conflicts = append(conflicts, fmt.Sprintf("the index alias %.100q (that name is in use)", alias))
			}
		}
	}
	return conflicts
}
