package changes

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/printable"
	"github.com/redoubtdb/redoubt/internal/history/logslice"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/wal"
)

// table has the commands that effects are.
var table = sync.OnceValue(func() *command.Table {
	return command.NewTable(command.Data(), command.LibraryEffects(), command.ImportEffects())
})

// reach is what an effect changes. With nothing in it, that is the function libraries.
type reach struct {
	keys []int // arguments; none: any key
	dbs  []int // that they are changed in
	all  bool  // every database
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
			return c, fmt.Errorf("%w: cannot parse %.40q in entry %d", command.ErrBadEffect, logged.Args[0], c.Seq)
		}
		if !f.wants(logged.Args, r) {
			continue
		}
		e := Effect{DB: logged.DB, Keys: []Bytes{}, Command: []Bytes{bytes.ToUpper(logged.Args[0])}, Expired: logged.Expired}
		for _, a := range logged.Args[1:] {
			e.Command = append(e.Command, bytes.Clone(a))
		}
		for _, i := range r.keys {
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
