package sourceindex

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// header begins an index in the stored form. It is followed by the aliases and the arguments, which it counts.
const header = " %d %q %d %q %d %d"

// String is the form in which a live import stores the catalog. It is empty for an empty catalog.
func (c *Catalog) String() string {
	var b strings.Builder
	for _, x := range c.sorted() {
		fmt.Fprintf(&b, header, x.db, x.name, x.scope, x.problem, len(x.aliases), len(x.args))
		for _, word := range slices.Concat(x.aliases, x.args) {
			fmt.Fprintf(&b, " %q", word)
		}
	}
	return b.String()
}

// Parse reads what Catalog.String wrote, and validates the definitions again.
func Parse(text string) (_ *Catalog, err error) {
	c, r := new(Catalog), strings.NewReader(text)
	words := func(n int) (all []string) {
		for ; n > 0 && err == nil; n-- {
			all = append(all, "")
			_, err = fmt.Fscanf(r, " %q", &all[len(all)-1])
		}
		return all
	}
	for r.Len() > 0 {
		var x index
		var aliases, args int
		_, err = fmt.Fscanf(r, header, &x.db, &x.name, &x.scope, &x.problem, &aliases, &args)
		if x.aliases, x.args = words(aliases), words(args); err != nil {
			return nil, fmt.Errorf("malformed index definitions: %w", err)
		}
		c.put(&x)
	}
	return c, nil
}

// Own is the name under which a live import stores the definitions that the cluster had before.
const Own = ""

// Merge returns the definitions of a cluster from stored catalogs by source, and the conflicts of each.
// Own sorts first, and so takes precedence.
func Merge(stored map[string]string) (_ *keyspace.Indexes, conflicts map[string][]string, _ error) {
	all, conflicts := new(keyspace.Indexes), map[string][]string{}
	for _, source := range slices.Sorted(maps.Keys(stored)) {
		c, err := Parse(stored[source])
		if err != nil {
			return nil, nil, err
		}
		conflicts[source] = c.AddTo(all)
	}
	return all, conflicts, nil
}
