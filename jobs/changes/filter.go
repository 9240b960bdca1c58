package changes

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// table has the commands that effects are.
var table = sync.OnceValue(func() *command.Table {
	return command.NewTable(command.Data(), command.LibraryEffects(), command.ImportEffects())
})

// reach is what an effect changes. With nothing in it, that is the function libraries.
type reach struct {
	keys    []int // arguments; none: any key
	dbs     []int // that they are changed in
	all     bool  // every database
	sources []int // arguments of the keys that it only reads, in the effect's database
}

// reachOf asks the command table for the keys. Which database a command changes is not in there.
func reachOf(f wal.Effect) (reach, error) {
	cmd, err := table().Lookup(f.Args)
	if err != nil {
		return reach{}, err
	}
	keys, err := cmd.AppendKeys(nil, f.Args)
	r := reach{dbs: []int{f.DB}}
	for _, k := range keys {
		if k.Flags&command.KeyRO == 0 {
			r.keys = append(r.keys, k.Index)
		} else {
			r.sources = append(r.sources, k.Index)
		}
	}
	db := func(arg int) int {
		n, bad := strconv.Atoi(string(f.Args[arg]))
		if bad != nil {
			err = bad
		}
		return n
	}
	switch {
	case cmd.Name == "flushall":
		r.all = true
	case cmd.Name == "swapdb":
		r.dbs = []int{db(1), db(2)}
	case cmd.Name == "move":
		r.dbs = []int{f.DB, db(2)}
	case cmd.Name == "copy" && len(f.Args) > 4: // logged as COPY source target DB n REPLACE
		r.dbs = []int{db(4)}
	case bytes.EqualFold(f.Args[0], []byte("FUNCTION")):
		r.dbs = nil
	}
	return r, err
}

// filter says which changes are wanted.
type filter struct {
	match func(key []byte) bool // nil: all keys
	dbs   []int                 // none: all
	// whole leaves a wanted effect's other keys in it. The history of a key is there to show which command changed it.
	whole bool
}

func newFilter(o Options) filter {
	f := filter{dbs: o.DBs}
	var patterns []*command.Pattern
	for _, p := range o.Match {
		patterns = append(patterns, command.CompilePattern([]byte(p), false))
	}
	if len(patterns) > 0 {
		f.match = func(key []byte) bool {
			return slices.ContainsFunc(patterns, func(p *command.Pattern) bool { return p.Match(key) })
		}
	}
	return f
}

func (f filter) wantsDB(db int) bool      { return len(f.dbs) == 0 || slices.Contains(f.dbs, db) }
func (f filter) wantsKey(key []byte) bool { return f.match == nil || f.match(key) }
func (f filter) wantsLibraries() bool     { return f.match == nil && len(f.dbs) == 0 }

func (f filter) selector() logslice.Selector { return logslice.Selector{Match: f.match, DBs: f.dbs} }

func (f filter) wants(args [][]byte, r reach) bool {
	switch {
	case r.all:
		return true
	case len(r.dbs) == 0:
		return f.wantsLibraries()
	}
	return slices.ContainsFunc(r.dbs, f.wantsDB) &&
		(len(r.keys) == 0 || slices.ContainsFunc(r.keys, func(i int) bool { return f.wantsKey(args[i]) }))
}

// narrow returns a wanted effect without the names and values of excluded keys, and the keys that it then changes.
func (f filter) narrow(logged wal.Effect, r reach) (args [][]byte, keys []int, _ error) {
	var excluded []int
	for _, i := range r.keys {
		if !f.wantsKey(logged.Args[i]) {
			excluded = append(excluded, i)
		}
	}
	for _, i := range r.sources {
		if !f.wantsDB(logged.DB) || !f.wantsKey(logged.Args[i]) {
			excluded = append(excluded, i)
		}
	}
	if f.whole || len(excluded) == 0 {
		return logged.Args, r.keys, nil
	}

	args = withoutKeys(logged.Args, excluded)
	r, err := reachOf(wal.Effect{DB: logged.DB, Args: args})
	return args, slices.DeleteFunc(r.keys, func(i int) bool { return !f.wantsKey(args[i]) }), err
}

// withoutKeys returns what an effect does to its other keys. excluded are arguments: first changed keys, in order.
func withoutKeys(args [][]byte, excluded []int) [][]byte {
	word := func(s string) []byte { return []byte(s) }
	keepsSource := excluded[0] == 2 // of the commands that take a source and a destination

	switch name := string(bytes.ToUpper(args[0])); {
	case name == "DEL":
		return withoutGroups(args, excluded, 1)
	case name == "MSET":
		return withoutGroups(args, excluded, 2)
	case name == "RENAME" && keepsSource:
		return [][]byte{word("DEL"), args[1]}
	case name == "LMOVE" && keepsSource && command.EqualFold(args[3], "LEFT"):
		return [][]byte{word("LPOP"), args[1]}
	case name == "LMOVE" && keepsSource:
		return [][]byte{word("RPOP"), args[1]}
	case name == "SMOVE" && keepsSource:
		return [][]byte{word("SREM"), args[1], args[3]}
	case name == "SMOVE":
		return [][]byte{word("SADD"), args[2], args[3]}
	}

	// The result comes from keys that the consumer may not see, and the log does not have it. The empty name stands for
	// them. Only a pattern for all keys matches it, so it is not the name of a selected key.
	args = slices.Clone(args)
	for _, i := range excluded {
		args[i] = []byte{}
	}
	return args
}

// withoutGroups removes keys from a command that has size arguments for each.
func withoutGroups(args [][]byte, excluded []int, size int) [][]byte {
	var kept [][]byte
	from := 0
	for _, i := range excluded {
		kept = append(kept, args[from:i]...)
		from = i + size
	}
	return append(kept, args[from:]...)
}

// unit is one of an entry, valid as long as wal.EachUnitBy says.
type unit struct {
	entry   *wal.Entry
	index   int
	after   Position
	by      wal.Origin
	effects []wal.Effect
}

// migrates reports whether the unit belongs to a move of slots, which changes nothing that a client can see.
func (u unit) migrates() bool {
	return u.by.Cause == wal.ByMigration || len(u.effects) > 0 && command.IsMigration(u.effects[0].Args)
}

// eachUnit calls fn for the units of an entry.
func eachUnit(e *wal.Entry, fn func(unit) error) error {
	if e.Kind.Marker() {
		return nil
	}
	if e.Kind != wal.KindEffects {
		return fmt.Errorf("%w: entry %d is of kind %v", wal.ErrNewerFormat, e.Seq, e.Kind)
	}
	// The position after the last unit is that of the entry, which can be gone on from when the entry is gone.
	count, done := 0, 0
	if err := wal.EachUnit(e.Payload, func([]wal.Effect) error { count++; return nil }); err != nil {
		return fmt.Errorf("entry %d: %w", e.Seq, err)
	}
	return wal.EachUnitBy(e.Payload, func(by wal.Origin, effects []wal.Effect) error {
		done++
		return fn(unit{e, done - 1, Position{Entry: e.Position(), Done: done % count}, by, effects})
	})
}

// changedKey is a key that an effect changes.
type changedKey struct {
	KeyName
	logged, effect int // the effect's index in the unit, and in the change
}

// change copies the wanted effects of a unit, which may be none. It calls changed, if not nil, for each wanted key.
func (f filter) change(u unit, changed func(changedKey)) (Change, error) {
	c := Change{Position: u.after, Seq: u.entry.Seq, Index: u.index, Time: time.UnixMilli(u.entry.Time).UTC(), Cause: u.by.Cause.String()}
	if u.migrates() {
		return c, nil
	}
	for n, logged := range u.effects {
		if command.IsImportEffect(logged.Args) || command.IsStateEffect(logged.Args) {
			continue
		}
		r, err := reachOf(logged)
		if err != nil {
			return c, unparsable(logged, c.Seq)
		}
		if !f.wants(logged.Args, r) {
			continue
		}
		args, keys, err := f.narrow(logged, r)
		if err != nil {
			return c, unparsable(logged, c.Seq)
		}

		e := Effect{DB: logged.DB, Keys: []Bytes{}, Command: []Bytes{bytes.ToUpper(args[0])}, Expired: logged.Expired}
		for _, a := range args[1:] {
			e.Command = append(e.Command, bytes.Clone(a))
		}
		for _, i := range keys {
			key := e.Command[i]
			e.Keys = append(e.Keys, key)
			for _, db := range r.dbs {
				if changed != nil && f.wantsDB(db) && f.wantsKey(key) {
					changed(changedKey{KeyName{db, key}, n, len(c.Effects)})
				}
			}
		}
		c.Effects = append(c.Effects, e)
	}
	if len(c.Effects) > 0 {
		c.User, c.Client, c.Address = printable.Line(u.by.User), printable.Line(u.by.Client), printable.Line(u.by.Address)
	}
	return c, nil
}

func unparsable(f wal.Effect, seq uint64) error {
	return fmt.Errorf("%w: cannot parse %.40q in entry %d", command.ErrBadEffect, f.Args[0], seq)
}
