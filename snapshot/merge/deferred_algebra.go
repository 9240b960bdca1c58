package merge

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
)

// In memory, an intersection takes the time of its smallest source, a difference that of its first, and a range that of its
// result. On disk, all of each source is read. To keep the time linear, a source that is over mostSkew times as large is
// read at most mostScans times.
const mostSkew, mostScans = 16, 16

// scan counts a reading of a settled value, for an effect that visits so many members in memory. Error: errNeedsWhole.
func (t *deferredTable) scan(visited int) error {
	if t.members > mostSkew*visited {
		if t.scans++; t.scans > mostScans {
			return errNeedsWhole
		}
	}
	return nil
}

// copyRange computes a ZRANGESTORE by rank, as a copy without the other ranks. args follow the source.
func copyRange(source deferredValue, args [][]byte) (deferredValue, error) {
	t, isTable := source.(*deferredTable)
	ranks, valid := parseRankRange(args)
	reverse := len(args) == 3 && isOneOf(args[2], "REV")
	if !isTable || t.typ != keyspace.TypeZSet || !valid || len(args) > 2 && !reverse {
		return nil, errNeedsWhole
	}
	v, err := t.clone()
	if err != nil {
		return nil, err
	}
	rank, count := ranks.among(t.members)
	if reverse {
		rank = t.members - rank - count
	}
	if err := t.scan(count); err != nil {
		return nil, err
	}
	c, others := v.(*deferredTable), [][2]int{{rank + count, -1}, {0, -count - 1}}
	for _, r := range others {
		if err := c.removeRanks(bytes.Fields(fmt.Appendf(nil, "ZREMRANGEBYRANK key %d %d", r[0], r[1]))); err != nil {
			return nil, err
		}
	}
	c.changed = true
	return c, c.settle(len(others))
}

// tableOperand is a source of a union, intersection or difference.
type tableOperand struct {
	name []byte
	*deferredTable
}

// combineTables computes a union, intersection or difference of a type. Members do not affect each other, so the
// sources are divided by the members' hashes.
func (d *deferrer) combineTables(name string, typ keyspace.Type, args [][]byte, operands []operand) (deferredValue, error) {
	sources := make([]tableOperand, len(operands))
	for i, o := range operands {
		t, err := d.tableOf(o, typ)
		if err != nil {
			return nil, err
		}
		sources[i] = tableOperand{o.name, t}
	}
	visited := sources[0].members
	slices.SortFunc(sources, func(a, b tableOperand) int { return cmp.Compare(a.members, b.members) })
	if strings.Contains(name, "inter") {
		visited = sources[0].members
	} else if strings.Contains(name, "union") {
		visited = sources[len(sources)-1].members
	}
	all := d.m.newEffects()
	defer all.Close()
	for _, s := range sources {
		if err := s.scan(visited); err != nil {
			return nil, err
		}
		if err := s.copyLog(all, s.name); err != nil {
			return nil, err
		}
	}
	result := d.newTable(typ)
	return result, d.eachHashPart(all, func(ks *keyspace.Keyspace, part *effects) (err error) {
		if err := d.buildTable(part, ks, logslice.Key{}, d.reserving(largePart)); err != nil {
			return err
		}
		var padding [][]byte
		if name == "zunionstore" || name == "zinterstore" {
			if padding, err = d.pad(ks.DB(0), sources); err != nil {
				return err
			}
		}
		return d.applyToPart(ks, args, args[1], func(ref keyspace.Ref) error {
			for _, member := range padding {
				ref.ZSet().Del(member)
			}
			return result.add(ref)
		})
	})
}

// tableOf returns a source as a settled table, if it is absent, a set, or of a type. Error: errNeedsWhole.
func (d *deferrer) tableOf(o operand, typ keyspace.Type) (*deferredTable, error) {
	switch t, deferred := o.large.(*deferredTable); {
	case !o.found:
		return d.newTable(typ), nil
	case deferred && (t.typ == typ || t.typ == keyspace.TypeSet):
		return t, t.settle(0)
	case o.ref.Type() == typ || o.ref.Type() == keyspace.TypeSet:
		t = d.newTable(o.ref.Type())
		return t, t.add(o.ref)
	}
	return nil, errNeedsWhole
}

// pad adds unique members to the parts of sources, which are sorted by size, until their sizes compare as those of the
// whole sources do. It returns those members. The handler adds up scores in the order of the sizes, and floating-point
// addition is not associative.
func (d *deferrer) pad(db *keyspace.DB, sources []tableOperand) (padding [][]byte, err error) {
	const memberSize = 128
	sizeOf := func(s tableOperand) int {
		if ref, found := db.Lookup(s.name); found {
			return ref.Object().Len()
		}
		return 0
	}
	for size := 0; len(sources) > 0 && err == nil; size++ {
		equal := 0
		for ; equal < len(sources) && sources[equal].members == sources[0].members; equal++ {
			size = max(size, sizeOf(sources[equal]))
		}
		for _, s := range sources[:equal] {
			for range size - sizeOf(s) {
				member := strconv.AppendInt(bytes.Clone(d.token), int64(len(padding)), 10)
				if padding = append(padding, member); s.typ == keyspace.TypeSet {
					set, _ := db.SetForWrite(s.name) // the part has the source's type
					set.Add(member)
				} else {
					z, _ := db.ZSetForWrite(s.name)
					z.Set(member, 0)
				}
			}
		}
		sources, err = sources[equal:], d.Reserve(memberSize*int64(len(padding)), largePart)
	}
	return padding, err
}
