package logslice

import (
	"bytes"
	"slices"

	"github.com/redoubtdb/redoubt/wal"
)

// Links are the effects of a part of a log by which values travel between keys or databases. The zero value is empty.
type Links struct {
	all    []link
	swaps  bool
	size   int64
	change Change
}

// link is an effect with sources, or a SWAPDB.
type link struct {
	writes, sources []Key
	swapped         []int
}

// nameMemory is about what a key's name takes in a list or a map, apart from its bytes.
const nameMemory = 64

// Add takes in the next effect. Error: command.ErrBadEffect.
func (l *Links) Add(f wal.Effect) error {
	c := &l.change
	if err := c.Parse(f); err != nil {
		return err
	}
	if c.swap {
		l.all, l.swaps = append(l.all, link{swapped: slices.Clone(c.Whole)}), true
		l.size += nameMemory
		return nil
	}
	if len(c.sources) == 0 {
		return nil
	}

	var added link
	for _, w := range c.Writes {
		added.writes = append(added.writes, l.keep(w.Key))
	}
	for _, k := range c.sources {
		added.sources = append(added.sources, l.keep(k))
	}
	l.all = append(l.all, added)
	return nil
}

func (l *Links) keep(k Key) Key {
	l.size += nameMemory + int64(len(k.Name))
	return Key{k.DB, bytes.Clone(k.Name)}
}

// Size is about how many bytes the links take.
func (l *Links) Size() int64 { return l.size }

// names is a set of keys by database.
type names map[int]map[string]bool

func (n names) has(k Key) bool { return n[k.DB][string(k.Name)] }

func (n names) add(k Key) {
	if n[k.DB] == nil {
		n[k.DB] = map[string]bool{}
	}
	n[k.DB][string(k.Name)] = true
}

func (n names) swap(a, b int) { n[a], n[b] = n[b], n[a] }

func (n names) each(fn func(Key)) {
	for db, in := range n {
		for name := range in {
			fn(Key{db, []byte(name)})
		}
	}
}
