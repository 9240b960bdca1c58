package logslice

import (
	"errors"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/wal"
)

// Slice is the part of a log that some keys depend on. It is built from the last effect to the first, and then
// applied from the first to the last. It does no I/O.
type Slice struct {
	// Kept is what a flush spares before the effects seen so far. Prepend follows the ownership that they log.
	Kept slot.Set

	needed *Set // the keys whose state matters before the effects seen so far

	// marks is a stack with a bit for each write of those effects: whether its key matters afterwards.
	marks []uint64
	n     int

	spared []*slot.Set // a stack with Kept for each of their flushes; nil: nothing

	change Change
	keep   []bool
}

// ErrOtherLog says that Apply was given other effects than Prepend.
var ErrOtherLog = errors.New("the log has changed between two readings")

// New begins the slice for some keys at a point of a log, where a flush would spare the slots kept.
func New(wanted *Set, kept slot.Set) *Slice { return &Slice{needed: wanted.clone(), Kept: kept} }

// Needed returns the keys that must be loaded before the first Apply. It is nil afterwards.
func (s *Slice) Needed() *Set { return s.needed }

// Done reports whether Apply has had all writes that Prepend had.
func (s *Slice) Done() bool { return s.n == 0 }

func (s *Slice) push(mark bool) {
	if s.n%64 == 0 {
		s.marks = append(s.marks, 0)
	}
	if mark {
		s.marks[s.n/64] |= 1 << (s.n % 64)
	}
	s.n++
}

func (s *Slice) pop() bool {
	s.n--
	return s.marks[s.n/64]&(1<<(s.n%64)) != 0
}

// runs reports whether the effect must be executed for the writes that are kept. A removal needs no execution.
func (s *Slice) runs() bool {
	for i, w := range s.change.Writes {
		if s.keep[i] && w.how != removed {
			return true
		}
	}
	return false
}

// Prepend takes in the effect before those seen so far.
func (s *Slice) Prepend(f wal.Effect) error {
	c := &s.change
	if err := c.Parse(f); err != nil {
		return err
	}
	if st := command.LoggedOwnership(f.Args); st != nil {
		s.Kept = keptBefore(st)
	}
	switch {
	case !c.Flushes(nil):
		s.needed.removeWhole(c)
	case s.Kept.Empty():
		s.needed.removeWhole(c)
		s.spared = append(s.spared, nil)
	case len(s.spared) > 0 && s.spared[len(s.spared)-1] != nil && *s.spared[len(s.spared)-1] == s.Kept:
		s.spared = append(s.spared, s.spared[len(s.spared)-1]) // a set of slots takes 2 KiB
	default:
		s.spared = append(s.spared, new(s.Kept))
	}
	s.keep = s.keep[:0]
	for _, w := range c.Writes {
		s.keep = append(s.keep, s.needed.Has(w.DB, w.Name))
	}
	for i, w := range slices.Backward(c.Writes) {
		if s.push(s.keep[i]); s.keep[i] && w.how != updated {
			s.needed.remove(w.Key)
		}
	}
	if s.runs() {
		for _, k := range c.sources {
			s.needed.Add(k)
		}
	}
	return nil
}

// Apply applies the next effect as far as it matters. Keys that do not matter may hold anything, so those that
// it writes are deleted before, where they could make it fail, and after, to free their memory.
func (s *Slice) Apply(ks *keyspace.Keyspace, r *command.Replayer, f wal.Effect) error {
	c := &s.change
	s.needed = nil
	if err := c.Parse(f); err != nil {
		return err
	}
	if len(c.Writes) > s.n || c.Flushes(nil) && len(s.spared) == 0 {
		return ErrOtherLog
	}
	if last := len(s.spared) - 1; c.Flushes(nil) {
		kept := s.spared[last]
		if s.spared = s.spared[:last]; kept != nil {
			FlushExcept(ks, c, kept)
			return nil
		}
	}
	s.keep = s.keep[:0]
	for range c.Writes {
		s.keep = append(s.keep, s.pop())
	}
	drop := func(k Key) {
		if ks.Has(k.DB) && ks.DB(k.DB).Delete(k.Name) {
			ks.Reclaim()
		}
	}
	if s.runs() || c.All || len(c.Whole) > 0 {
		for i, w := range c.Writes {
			if (!s.keep[i] || w.how == replaced) && !slices.ContainsFunc(c.sources, w.equal) {
				drop(w.Key)
			}
		}
		if err := r.Apply([]wal.Effect{f}); err != nil {
			return err
		}
	}
	for i, w := range c.Writes {
		if !s.keep[i] || w.how == removed {
			drop(w.Key)
		}
	}
	return nil
}
