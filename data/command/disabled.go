package command

import (
	"maps"
	"slices"
)

// Without returns a table that lacks one top-level command, with its subcommands. The name is in lower case. Both
// tables share their rows, so numbers and Size stay the same.
func (t *Table) Without(name string) *Table {
	smaller := &Table{byName: maps.Clone(t.byName), size: t.size}
	delete(smaller.byName, name)
	smaller.all = slices.DeleteFunc(slices.Clone(t.all), func(c *Command) bool { return c.Name == name })
	return smaller
}

// Restricted is a Session whose client may be offered only some of the commands that exist.
type Restricted interface {
	// Offered is the table in which the client's requests are looked up.
	Offered() *Table
}

// Offered is the table of the commands that the client can send: all, unless its Session is Restricted.
func (c *Ctx) Offered(all *Table) *Table {
	if r, ok := c.Session.(Restricted); ok {
		return r.Offered()
	}
	return all
}
