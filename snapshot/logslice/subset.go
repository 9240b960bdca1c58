package logslice

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/wal"
)

// Selector selects keys by name and database.
type Selector struct {
	Match func(name []byte) bool // nil: all names
	DBs   []int                  // none: all
}

func (s Selector) matches(name []byte) bool { return s.Match == nil || s.Match(name) }
func (s Selector) hasDB(db int) bool        { return len(s.DBs) == 0 || slices.Contains(s.DBs, db) }
func (s Selector) has(k Key) bool           { return s.hasDB(k.DB) && s.matches(k.Name) }

// All reports whether every key is selected.
func (s Selector) All() bool { return s.Match == nil && len(s.DBs) == 0 }

// Set returns the selected keys.
func (s Selector) Set() *Set {
	set := NewSet(s.matches)
	set.AddMatching(s.DBs...)
	return set
}

// Subset keeps the selected keys of a shard up to date while the log is applied to it. It is for one goroutine.
//
// It cannot know which keys later effects will read. So before each entry the caller calls Begin, loads the keys
// that are Missing from the state before the entry, and gives them to Borrow. Borrowed keys are kept up to date
// too, because an application usually reads the same ones again.
//
// A key is held if it is selected or borrowed. The keyspace has exactly the held keys that exist.
type Subset struct {
	selected Selector
	ks       *keyspace.Keyspace // without an ownership, so it hides no key
	replayer *command.Replayer
	kept     slot.Set // what a flush spares

	borrowed     names
	borrowedDBs  map[int]bool // not selected, and their matching keys are held
	borrowedSize int64        // of the names
	entry        *Links       // of the entry that is being applied
	change       Change
}

// NewSubset takes over a keyspace that has the selected keys, and deletes its other keys. ownership is the shard's
// at that point of the log, or nil. The caller closes the Subset.
func NewSubset(selected Selector, ks *keyspace.Keyspace, ownership *migration.State) *Subset {
	ks.SetOwnership(nil)
	s := &Subset{selected: selected, ks: ks, replayer: command.NewReplayer(Table(), ks, nil), borrowed: names{}, entry: new(Links)}
	if ownership != nil {
		s.kept = ownership.Kept()
	}
	s.dropUnheld()
	return s
}

// Keyspace has the held keys. The caller must not change them.
func (s *Subset) Keyspace() *keyspace.Keyspace { return s.ks }

// MemoryUsed estimates the bytes of the held keys.
func (s *Subset) MemoryUsed() int64 { return s.ks.MemoryUsed() + s.borrowedSize }

// Close frees the keys.
func (s *Subset) Close() { s.ks.Close() }

// followsDB reports whether the matching keys of a database are held.
func (s *Subset) followsDB(db int) bool { return s.selected.hasDB(db) || s.borrowedDBs[db] }

// follows reports whether a key is held for its name, so that it must stay up to date whatever is written to it.
func (s *Subset) follows(k Key) bool { return s.followsDB(k.DB) && s.selected.matches(k.Name) }

func (s *Subset) holds(k Key) bool { return s.borrowed.has(k) || s.follows(k) }

// Begin precedes the effects of an entry, whose links the Subset keeps until the next call.
func (s *Subset) Begin(entry *Links) { s.entry = entry }

// Loan is keys that a Subset lacks.
type Loan struct {
	*Set
	dbs   []int // whose matching keys it has
	names names
}

// Missing returns the keys that must be borrowed to apply the effects of some links, or nil if there are none.
// The links start at the Subset's place in the log. They may extend beyond the entry, to borrow in advance.
func (s *Subset) Missing(l *Links) *Loan {
	if len(l.all) == 0 {
		return nil
	}
	loan := &Loan{Set: NewSet(s.selected.matches), dbs: s.missingDBs(l), names: names{}}
	if len(loan.dbs) > 0 {
		loan.AddMatching(loan.dbs...)
	}

	follows := func(k Key) bool {
		return (s.followsDB(k.DB) || slices.Contains(loan.dbs, k.DB)) && s.selected.matches(k.Name)
	}
	s.inputs(l, follows).each(func(k Key) {
		if !follows(k) && !s.borrowed.has(k) {
			loan.names.add(k)
			loan.Add(k)
		}
	})
	if loan.Empty() {
		return nil
	}
	return loan
}

// missingDBs returns the databases that are swapped with a followed one, directly or through others. Once those are
// followed too, no swap among the links changes which databases are.
func (s *Subset) missingDBs(l *Links) (dbs []int) {
	followed := func(db int) bool { return s.followsDB(db) || slices.Contains(dbs, db) }
	for more := l.swaps; more; {
		more = false
		for _, link := range l.all {
			for i, db := range link.swapped {
				if !followed(db) && followed(link.swapped[1-i]) {
					dbs, more = append(dbs, db), true
				}
			}
		}
	}
	return dbs
}

// inputs returns the unselected keys before the links from which followed keys are computed, directly or through others.
func (s *Subset) inputs(l *Links, follows func(Key) bool) names {
	needed := names{}
	for _, link := range slices.Backward(l.all) {
		if link.swapped != nil {
			needed.swap(link.swapped[0], link.swapped[1])
			continue
		}
		if !slices.ContainsFunc(link.writes, func(k Key) bool { return needed.has(k) || follows(k) }) {
			continue
		}
		for _, k := range link.sources {
			if !s.selected.has(k) {
				needed.add(k)
			}
		}
	}
	return needed
}

// Borrow copies a loan's keys from a keyspace that has their state before the entry.
func (s *Subset) Borrow(loan *Loan, from *keyspace.Keyspace) (err error) {
	var dump []byte
	for n := 0; n < from.NumDBs() && err == nil; n++ {
		from.DB(n).Each(func(name []byte, ref keyspace.Ref) bool {
			if !loan.Has(n, name) || s.holds(Key{n, name}) {
				return true
			}
			if !s.ks.Has(n) {
				err = command.ErrNoDatabase
			} else if dump, err = rdb.AppendDump(dump[:0], ref, 0); err == nil {
				err = rdb.Restore(dump, s.ks, s.ks.DB(n), name, ref.ExpireAt())
			}
			return err == nil
		})
	}
	if err != nil {
		return err
	}

	for _, db := range loan.dbs {
		if s.borrowedDBs == nil {
			s.borrowedDBs = map[int]bool{}
		}
		s.borrowedDBs[db] = true
	}
	loan.names.each(s.borrowName)
	return nil
}

func (s *Subset) borrowName(k Key) {
	s.borrowed.add(k)
	s.borrowedSize += nameMemory + int64(len(k.Name))
}

// BorrowedMemory estimates the part of MemoryUsed that borrowed keys take, without borrowed databases. It visits each.
func (s *Subset) BorrowedMemory() int64 {
	size := s.borrowedSize
	s.borrowed.each(func(k Key) {
		if !s.ks.Has(k.DB) {
			return
		}
		if ref, ok := s.ks.DB(k.DB).Lookup(k.Name); ok {
			size += ref.MemoryUsed()
		}
	})
	return size
}

// Shed deletes the borrowed keys that the entry does not read. It may be called between any two effects.
func (s *Subset) Shed() {
	// Within an entry that swaps databases, it is unknown where its inputs are by now.
	if s.entry.swaps || s.borrowedSize == 0 && len(s.borrowedDBs) == 0 {
		return
	}
	needed := names{}
	s.inputs(s.entry, s.selected.has).each(func(k Key) {
		if s.holds(k) {
			needed.add(k)
		}
	})
	s.borrowed, s.borrowedDBs, s.borrowedSize = names{}, nil, 0
	needed.each(s.borrowName)
	s.dropUnheld()
}

func (s *Subset) dropUnheld() {
	if s.selected.All() {
		return
	}
	for n := range s.ks.NumDBs() {
		if !s.followsDB(n) && len(s.borrowed[n]) == 0 {
			s.ks.DB(n).Flush()
			continue
		}
		var unheld [][]byte
		s.ks.DB(n).Each(func(name []byte, _ keyspace.Ref) bool {
			if !s.holds(Key{n, name}) {
				unheld = append(unheld, bytes.Clone(name))
			}
			return true
		})
		for _, name := range unheld {
			s.drop(Key{n, name})
		}
	}
	s.ks.Reclaim()
}

func (s *Subset) drop(k Key) {
	if s.ks.Has(k.DB) && s.ks.DB(k.DB).Delete(k.Name) {
		s.ks.Reclaim()
	}
}

// Apply applies the next effect as far as it changes held keys. Error: command.ErrBadEffect.
func (s *Subset) Apply(f wal.Effect) error {
	c := &s.change
	if err := c.Parse(f); err != nil {
		return err
	}
	if st := command.LoggedOwnership(f.Args); st != nil {
		s.kept = st.Kept()
	}

	switch {
	case c.swap:
		s.borrowed.swap(c.Whole[0], c.Whole[1])
	case c.Flushes(nil) && !s.kept.Empty():
		FlushExcept(s.ks, c, &s.kept)
		return nil
	case c.Flushes(nil):
	case !slices.ContainsFunc(c.Writes, func(w Write) bool { return s.holds(w.Key) }):
		return nil
	case slices.ContainsFunc(c.sources, func(k Key) bool { return !s.holds(k) }):
		return s.forgetWrites(f)
	}

	if err := s.replayer.Apply([]wal.Effect{f}); err != nil {
		return err
	}
	for _, w := range c.Writes {
		if len(c.Writes) > 1 && !s.holds(w.Key) {
			s.drop(w.Key)
		}
	}
	return nil
}

// forgetWrites gives up the borrowed keys that an effect computes from keys that are not held. The rest of the
// entry does not read them, or Missing would have named the effect's sources.
func (s *Subset) forgetWrites(f wal.Effect) error {
	for _, w := range s.change.Writes {
		if s.follows(w.Key) {
			return fmt.Errorf("%w: %.40q reads a key that was not loaded", command.ErrBadEffect, f.Args[0])
		}
		if s.borrowed.has(w.Key) {
			delete(s.borrowed[w.DB], string(w.Name))
			s.borrowedSize -= nameMemory + int64(len(w.Name))
			s.drop(w.Key)
		}
	}
	return nil
}
