package merge

import (
	"bytes"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// storesResult reports whether an effect replaces its target without reading it.
func storesResult(name string) bool {
	switch name {
	case "copy", "bitop", "sunionstore", "sinterstore", "sdiffstore", "zunionstore", "zinterstore", "zdiffstore", "zrangestore",
		"geosearchstore", "georadius", "georadiusbymember":
		return true
	}
	return false
}

// operand is a source of such an effect.
type operand struct {
	name  []byte
	found bool
	ref   keyspace.Ref
	large deferredValue // or nil
}

// store computes the result of an effect with a deferred source, one part at a time. Error: errNeedsWhole.
func (d *deferrer) store(name string, f wal.Effect) error {
	if len(d.values) == 0 || d.change.Parse(f) != nil || !d.ks.Has(d.change.Writes[0].DB) {
		return errNeedsWhole
	}
	var operands []operand
	seen := map[string]bool{}
	for _, key := range d.change.Sources() {
		if ref, v, found := d.lookup(key); !seen[string(key.Name)] {
			seen[string(key.Name)] = true
			operands = append(operands, operand{key.Name, found, ref, v})
		}
	}
	if !slices.ContainsFunc(operands, func(o operand) bool { return o.large != nil }) {
		return errNeedsWhole
	}
	var result deferredValue
	target, expireAt, err := d.change.Writes[0].Key, int64(keyspace.NoExpire), errNeedsWhole
	switch name {
	case "copy":
		if isOneOf(f.Args[3], "DB") && isOneOf(f.Args[5], "REPLACE") && (target.DB != f.DB || !bytes.Equal(target.Name, f.Args[1])) {
			expireAt = operands[0].ref.ExpireAt()
			result, err = operands[0].large.clone()
		}
	case "zrangestore":
		result, err = copyRange(operands[0].large, f.Args[3:])
	case "bitop":
		result, err = d.combineStrings(f.Args, operands)
	case "sunionstore", "sinterstore", "sdiffstore":
		result, err = d.combineTables(name, keyspace.TypeSet, f.Args, operands)
	case "zunionstore", "zinterstore", "zdiffstore":
		result, err = d.combineTables(name, keyspace.TypeZSet, f.Args, operands)
	}
	if err != nil {
		return err
	}
	return d.replace(target, result, expireAt)
}

// replace gives a key a settled value. An empty one deletes the key, and a small one goes into memory.
func (d *deferrer) replace(key logslice.Key, v deferredValue, expireAt int64) error {
	db := d.ks.DB(key.DB)
	db.Delete(key.Name)
	d.ks.Reclaim()
	if v.size() > int64(d.Piece/expansion) {
		db.SetString(key.Name, v.placeholder())
	} else if v.size() > 0 {
		if err := v.restore(d.ks, key, wholeValues); err != nil {
			return err
		}
	}
	setExpiry(db, key.Name, expireAt)
	return d.sweep()
}

// applyToPart applies an effect to a scratch keyspace with a part of each source, and adds its target to a result.
func (d *deferrer) applyToPart(ks *keyspace.Keyspace, args [][]byte, target []byte, add func(keyspace.Ref) error) error {
	if err := d.Reserve(2*ks.MemoryUsed(), largePart); err != nil {
		return err
	}
	if command.NewReplayer(d.m.o.Table, ks, nil).Apply([]wal.Effect{{Args: args}}) != nil {
		return errNeedsWhole // only the whole values can prove an effect bad
	}
	if ref, found := ks.DB(0).Lookup(target); found {
		return add(ref)
	}
	return nil
}

// combineStrings computes a BITOP, in which each byte depends only on the sources' bytes at its offset.
func (d *deferrer) combineStrings(args [][]byte, operands []operand) (deferredValue, error) {
	longest := 0
	for _, o := range operands {
		switch s, deferred := o.large.(*deferredString); {
		case deferred:
			if err := s.settle(); err != nil {
				return nil, err
			}
			longest = max(longest, s.length)
		case o.large != nil, o.found && o.ref.Type() != keyspace.TypeString:
			return nil, errNeedsWhole
		case o.found:
			longest = max(longest, len(o.ref.Str()))
		}
	}
	result, buf := d.newString(), make([]byte, max(d.Piece/len(operands), d.Piece/64, 1))
	combine := func(at int) error {
		ks := newScratch()
		defer ks.Close()
		for _, o := range operands {
			var part []byte
			if s, deferred := o.large.(*deferredString); deferred {
				part = window(buf, 0, s.length-at)
				if _, err := s.base.ReadAt(part, int64(at)); err != nil {
					return err
				}
			} else if o.found {
				part = window(o.ref.Str(), at, len(buf))
			}
			d.m.work += int64(len(part))
			ks.DB(0).SetString(o.name, part)
		}
		return d.applyToPart(ks, args, args[2], result.add)
	}
	for at := 0; at < max(longest, 1); at += len(buf) {
		if err := combine(at); err != nil {
			return nil, err
		}
	}
	return result, nil
}

// window returns those of n bytes from an offset on that b has.
func window(b []byte, at, n int) []byte { return b[min(at, len(b)):min(at+max(n, 0), len(b))] }
