package search

import (
	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// undo is what a unit that may be rolled back has done to the indexes. Most units do nothing to them
// before they end. An index that a unit drops or rebuilds is kept until then, with its graphs and
// cursors, so that a rollback need not build it again.
type undo struct {
	open    bool
	before  map[*derived]savedIndex // nil: no index has changed yet
	dropped map[string]*derived     // of before, by name
	keys    map[string]struct{}     // whose documents have changed
	cursors aggregate.Suspended     // of dropped
}

type savedIndex struct {
	derived
	failures index.Failures
}

// BeginUndo starts a unit that ends with Commit or Rollback.
func (s *Set) BeginUndo() {
	s.Update()
	s.undo.open = true
}

// save is called before any index changes, with the keys whose documents will.
func (s *Set) save(keys ...string) {
	u := &s.undo
	if !u.open {
		return
	}
	if u.before == nil {
		u.before, u.dropped, u.keys = map[*derived]savedIndex{}, map[string]*derived{}, map[string]struct{}{}
		u.cursors = aggregate.Suspended{}
		for _, d := range s.indexes {
			saved := savedIndex{derived: *d}
			if d.index != nil {
				saved.failures = d.index.Stats().Failures
			}
			u.before[d] = saved
		}
	}
	for _, key := range keys {
		u.keys[key] = struct{}{}
	}
}

// saveChanged is called before the changed keys are indexed.
func (s *Set) saveChanged() {
	if !s.undo.open {
		return
	}
	s.save(s.changed...)
	for x := range s.viewed {
		for _, key := range s.changed {
			x.Detach(s.ks, key)
		}
	}
}

// discard takes an index out of use. The caller removes it from s.indexes.
func (s *Set) discard(d *derived) {
	s.save()
	s.ks.SetIndexMemory(s.ks.IndexMemory() - d.memory)
	s.startRelease(d)
	name := d.definition.Name
	if _, old := s.undo.before[d]; old {
		s.undo.dropped[name] = d
		s.Cursors.Suspend(name, s.undo.cursors)
		return
	}
	d.stopGraphs()
	s.Cursors.DropIndex(name)
}

func (d *derived) stopGraphs() {
	if d.stop != nil {
		d.stop()
	}
}

// Commit keeps the changes since BeginUndo.
func (s *Set) Commit() {
	if len(s.undo.dropped) > 0 {
		for _, d := range s.undo.dropped {
			d.stopGraphs()
		}
	}
	s.undo = undo{}
}

// Rollback returns to the indexes as of BeginUndo, after the keyspace has been rolled back.
func (s *Set) Rollback() {
	s.save()
	u := s.undo
	s.undo = undo{}
	for name, d := range s.indexes {
		if _, old := u.before[d]; !old {
			s.discard(d)
			delete(s.indexes, name)
		}
	}
	for name, d := range u.dropped {
		s.indexes[name] = d
		s.ks.SetIndexMemory(s.ks.IndexMemory() + d.memory)
	}
	s.Cursors.Resume(u.cursors)
	for d, was := range u.before {
		d.definition = was.definition
	}
	s.follow()
	for d, was := range u.before {
		if d.abandoned != was.abandoned { // the unit's writes took the memory of a pending index
			s.reset(d, was.abandoned)
		}
	}

	s.changed, s.isChanged = nil, map[string]struct{}{} // no index has seen these changes
	for key := range u.keys {
		s.Touched(0, []byte(key))
	}
	s.Update()
	for d, was := range u.before {
		if d.index != nil && was.scan == nil {
			d.index.SetFailures(was.failures)
		}
	}
	s.notify()
}
