package merge

import (
	"bytes"
	"cmp"
	"errors"
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// errNeedsWhole says that an effect cannot be deferred. Nothing has changed.
var errNeedsWhole = errors.New("the effect needs the whole value")

// apply applies or defers an effect.
func (d *deferrer) apply(f wal.Effect) error {
	err := d.dispatch(f)
	if errors.Is(err, command.ErrBadEffect) { // a wrong assumption must not be blamed on the log
		return cmp.Or(d.confirm(), err)
	}
	return err
}

// dispatch defers only well-formed effects of the kinds that it knows. Any other gets its
// values whole, so that the command's handler decides the outcome.
func (d *deferrer) dispatch(f wal.Effect) error {
	cmd, err := logslice.Table().Lookup(f.Args)
	if err != nil || len(f.Args) < 2 || !d.ks.Has(f.DB) {
		return d.replayer.Apply([]wal.Effect{f})
	}
	key := logslice.Key{DB: f.DB, Name: f.Args[1]}
	switch err = errNeedsWhole; cmd.Name {
	case "del", "pexpireat", "persist", "rename", "move", "mset", "swapdb", "flushdb", "flushall":
		return d.replayer.Apply([]wal.Effect{f})
	case "set":
		if len(f.Args) == 3 || hasOnlyExpiry(f.Args[3:]) {
			return d.replayer.Apply([]wal.Effect{f})
		}
	case "restore":
		const dumpExpansion = 2 * expansion // a dump is compressed
		if err := d.Reserve(dumpExpansion*int64(len(f.Args[3])), "RESTORE of a large value"); err != nil {
			return err
		}
		return d.replayer.Apply([]wal.Effect{f})
	case "append", "setrange", "setbit":
		err = d.patch(cmd.Name, key, f.Args[2:])
	case "bitfield":
		err = d.patchFields(key, f.Args[2:])
	case "smove":
		err = d.moveMember(key, logslice.Key{DB: f.DB, Name: f.Args[2]}, f.Args[3])
	default:
		if storesResult(cmd.Name) {
			err = d.store(cmd.Name, f)
		} else if _, v, _ := d.lookup(key); v != nil {
			if t, ok := v.(*deferredTable); ok {
				err = t.apply(cmd.Name, key, f.Args)
			}
		}
	}
	if !errors.Is(err, errNeedsWhole) {
		return err
	}
	if err := d.prepareWhole(cmd.Name, f); err != nil {
		return err
	}
	return d.replayer.Apply([]wal.Effect{f})
}

// prepareWhole brings the keys of an effect into memory, and reserves more for its result.
func (d *deferrer) prepareWhole(name string, f wal.Effect) error {
	if d.change.Parse(f) != nil {
		return nil // then the merge is opaque, and defers nothing
	}
	what := func() string { return strings.ToUpper(name) + " on a large value" }
	var sources int64
	bring := func(key logslice.Key) (size int64, err error) {
		ref, v, found := d.lookup(key)
		if v != nil {
			err = d.restore(key, what())
			ref, _, found = d.lookup(key)
		}
		if found {
			size = ref.MemoryUsed()
		}
		return size, err
	}
	for _, key := range d.change.Sources() {
		size, err := bring(key)
		if sources += size; err != nil {
			return err
		}
	}
	var written int64
	for _, w := range d.change.Writes {
		if storesResult(name) { // the handler replaces a placeholder like any other value
			break
		}
		size, err := bring(w.Key)
		if written += size; err != nil {
			return err
		}
	}
	result := sources
	switch name {
	case "lmove", "smove":
		return nil
	case "append", "setrange", "setbit", "bitfield":
		if result = lengthAfter(name, f.Args[2:]); result <= written {
			return nil
		}
	}
	if result <= int64(d.Piece) {
		return nil
	}
	return d.Reserve(result, what())
}

// moveMember defers an SMOVE as a removal and an addition.
func (d *deferrer) moveMember(from, to logslice.Key, member []byte) error {
	isSet := func(ref keyspace.Ref, v deferredValue) bool {
		t, ok := v.(*deferredTable)
		return ok && t.typ == keyspace.TypeSet || ref.Type() == keyspace.TypeSet
	}
	source, large, found := d.lookup(from)
	target, largeTarget, exists := d.lookup(to)
	switch {
	case large == nil && largeTarget == nil, !found, !isSet(source, large), exists && !isSet(target, largeTarget), bytes.Equal(from.Name, to.Name):
		return errNeedsWhole
	case large != nil:
		if err := large.(*deferredTable).assume(member); err != nil {
			return err
		}
	case !source.Set().Contains(member):
		return nil
	}
	if err := d.apply(wal.Effect{DB: from.DB, Args: [][]byte{wordSREM, from.Name, member}}); err != nil {
		return err
	}
	return d.apply(wal.Effect{DB: to.DB, Args: [][]byte{wordSADD, to.Name, member}})
}

// confirm checks what was assumed of any value, also of a deleted one. Error: errWrongAssumption.
func (d *deferrer) confirm() error {
	if d == nil {
		return nil
	}
	for _, v := range d.values {
		if err := v.confirm(); err != nil {
			return err
		}
	}
	return nil
}
