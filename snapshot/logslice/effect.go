package logslice

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/wal"
)

// Table has the effects on keys.
var Table = sync.OnceValue(func() *command.Table { return command.NewTable(command.Data()) })

// Key is a key in a database. Its name belongs to the effect that it was found in.
type Key struct {
	DB   int
	Name []byte
}

func (k Key) equal(o Key) bool { return k.DB == o.DB && bytes.Equal(k.Name, o.Name) }

// Write is a key that an effect changes.
type Write struct {
	Key
	how how
}

// how says what a key's new state depends on.
type how uint8

const (
	updated  how = iota // its old state, and the effect's sources
	replaced            // the sources alone
	removed             // nothing: it is absent afterwards
)

// Change is what an effect does to keys. The zero value is that of an effect on libraries or shard state.
type Change struct {
	Writes []Write
	// Whole are the databases in which any key may change; with All, every database.
	Whole []int
	All   bool

	sources []Key // whose state the writes depend on
	swap    bool  // the databases of Whole are exchanged, not emptied
	found   []command.KeyPos
}

// Sources are the keys whose state the writes depend on, apart from each written key's own.
func (c *Change) Sources() []Key { return c.sources }

// Flushes reports whether the effect empties a database among dbs, or any if there are none.
func (c *Change) Flushes(dbs []int) bool {
	return c.All || !c.swap && len(c.Whole) > 0 && (len(dbs) == 0 || slices.Contains(dbs, c.Whole[0]))
}

// Parse makes c the change of an effect, reusing its memory. Error: command.ErrBadEffect.
func (c *Change) Parse(f wal.Effect) error {
	*c = Change{Writes: c.Writes[:0], Whole: c.Whole[:0], sources: c.sources[:0], found: c.found}
	if command.IsStateEffect(f.Args) || command.IsImportEffect(f.Args) || command.EqualFold(f.Args[0], "FUNCTION") {
		return nil
	}
	cmd, err := Table().Lookup(f.Args)
	if err == nil {
		err = c.parse(cmd, f)
	}
	if err != nil {
		return fmt.Errorf("%w: %.40q: %w", command.ErrBadEffect, f.Args[0], err)
	}
	return nil
}

func (c *Change) parse(cmd *command.Command, f wal.Effect) (err error) {
	db := func(arg int) int {
		n, bad := strconv.ParseUint(string(f.Args[arg]), 10, 20)
		if bad != nil {
			err = bad
		}
		return int(n)
	}
	own := func(arg int) Key { return Key{f.DB, f.Args[arg]} }
	switch cmd.Name {
	case "flushall":
		c.All = true
	case "flushdb":
		c.Whole = append(c.Whole, f.DB)
	case "swapdb":
		c.Whole, c.swap = append(c.Whole, db(1), db(2)), true
	case "sort": // logged by its result, since its patterns read keys that it does not name
		return command.ErrInvalidKeys
	case "rename":
		c.transfer(own(1), own(2))
	case "move":
		c.transfer(own(1), Key{db(2), f.Args[1]})
	case "copy":
		if len(f.Args) != 6 { // logged as COPY source target DB n REPLACE
			return command.ErrSyntax
		}
		c.sources, c.Writes = append(c.sources, own(1)), append(c.Writes, Write{Key{db(4), f.Args[2]}, replaced})
	default:
		return c.parseKeys(cmd, f)
	}
	return err
}

func (c *Change) transfer(from, to Key) {
	c.sources, c.Writes = append(c.sources, from), append(c.Writes, Write{from, removed}, Write{to, replaced})
}

// parseKeys goes by the command table, in which an effect on one database has all its keys.
func (c *Change) parseKeys(cmd *command.Command, f wal.Effect) (err error) {
	if c.found, err = cmd.AppendKeys(c.found[:0], f.Args); err != nil {
		return err
	}
	several := len(c.found) > 1
	for _, k := range c.found {
		key := Key{f.DB, f.Args[k.Index]}
		if several && k.Flags&(command.KeyRO|command.KeyAccess) != 0 {
			c.sources = append(c.sources, key)
		}
		switch {
		case several && k.Flags&command.KeyRO != 0:
		case cmd.Name == "del":
			c.Writes = append(c.Writes, Write{key, removed})
		case replaces(cmd, f.Args), several && k.Flags&command.KeyOW != 0 && c.found[len(c.found)-1].Flags&command.KeyRO != 0:
			c.Writes = append(c.Writes, Write{key, replaced})
		default:
			c.Writes = append(c.Writes, Write{key, updated})
		}
	}
	if len(c.Writes) == 0 {
		return command.ErrInvalidKeys
	}
	return nil
}

// replaces reports whether an effect without sources sets its keys whatever they held. The table's flag for
// that is not enough: SET with KEEPTTL has it, too.
func replaces(cmd *command.Command, args [][]byte) bool {
	switch cmd.Name {
	case "set":
		return len(args) == 3 || len(args) == 5 && command.EqualFold(args[3], "PXAT")
	case "restore":
		return command.EqualFold(args[len(args)-1], "REPLACE")
	}
	return cmd.Name == "mset"
}

// Effects calls fn for each effect of an entry, with the number of its unit.
func Effects(e *wal.Entry, fn func(unit int, f wal.Effect) error) error {
	if e.Kind.Marker() {
		return nil
	}
	if e.Kind != wal.KindEffects {
		return fmt.Errorf("%w: entry %d is of kind %v", wal.ErrNewerFormat, e.Seq, e.Kind)
	}
	unit := -1
	err := wal.EachUnit(e.Payload, func(effects []wal.Effect) error {
		unit++
		for _, f := range effects {
			if err := fn(unit, f); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("entry %d: %w", e.Seq, err)
	}
	return nil
}
