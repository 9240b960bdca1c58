package search

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// Set is the indexes of one node. The engine's lock guards it, except for Cursors, Background, Building and Run.
type Set struct {
	Host    Host
	Cursors aggregate.Cursors
	line    sync.Mutex // see Background

	building atomic.Bool // see Building

	ks       *keyspace.Keyspace
	version  uint64 // of the definitions that indexes are derived from
	indexes  map[string]*derived
	byPrefix map[string][]*derived
	lengths  []int      // of the prefixes, ascending
	pending  []*derived // see limit.go

	changed   []string // keys that are yet to be indexed, in order
	isChanged map[string]struct{}

	viewed map[*index.Index]struct{} // with an open view; they may have been dropped
	wake   chan struct{}             // tells Run that there may be work
	undo   undo

	releasing  *scan // see startRelease
	releasable int64 // the growth of the pending indexes that have ended, until releasing is done
}

// derived is the index of one definition.
type derived struct {
	definition *keyspace.IndexDefinition
	index      *index.Index
	err        error // why this version cannot read the definition; index is nil then
	scan       *scan // nil once all existing keys are indexed
	memory     int64 // as the keyspace has it
	growth     int64 // of the keys that its scan has met, which are no longer inline
	abandoned  abandonment
	uses       int64
	stop       context.CancelFunc // ends the construction of its graphs; nil until Run has started that
}

// Attach discards all indexes and derives those of ks from now on.
func (s *Set) Attach(ks *keyspace.Keyspace) {
	if s.wake == nil {
		s.wake, s.viewed, s.isChanged = make(chan struct{}, 1), map[*index.Index]struct{}{}, map[string]struct{}{}
	}
	for _, d := range s.indexes {
		s.discard(d)
	}
	s.ks, s.indexes, ks.Defragmented = ks, nil, s.defragmented
	s.follow()
}

// Touched notes that a key has changed.
func (s *Set) Touched(db int, key []byte) {
	if len(s.lengths) > 0 && db == 0 {
		s.touched(key)
	}
}

func (s *Set) touched(key []byte) {
	covered := slices.ContainsFunc(s.lengths, func(n int) bool { return n <= len(key) && s.byPrefix[string(key[:n])] != nil })
	if !covered {
		return
	}
	if _, known := s.isChanged[string(key)]; !known {
		name := string(key)
		s.changed, s.isChanged[name] = append(s.changed, name), struct{}{}
	}
}

// TouchedDB notes that any key of a database may have changed. The indexes are built again.
func (s *Set) TouchedDB(db int) {
	if db == 0 && len(s.indexes) > 0 {
		s.Attach(s.ks)
	}
}

// Update brings the indexes up to date with the definitions and the keys that have changed.
func (s *Set) Update() {
	if len(s.changed) > 0 || len(s.pending) > 0 || s.version != s.ks.Indexes().Version() {
		s.update()
	}
}

func (s *Set) update() {
	s.saveChanged()
	if s.version != s.ks.Indexes().Version() {
		s.follow()
	}
	for _, key := range s.changed {
		ref, _ := s.ks.DB(0).Lookup([]byte(key))
		for _, n := range s.lengths {
			if n > len(key) {
				break
			}
			for _, d := range s.byPrefix[key[:n]] {
				d.index.Update(key, ref)
				s.account(d)
			}
		}
		delete(s.isChanged, key)
	}
	const keep = 1024
	if clear(s.changed); len(s.changed) > keep {
		s.changed, s.isChanged = nil, map[string]struct{}{}
	}
	s.changed = s.changed[:0]
	s.enforceLimit()
}

// account tells the keyspace what an index takes now.
func (s *Set) account(d *derived) {
	stats := d.index.Stats()
	s.ks.SetIndexMemory(s.ks.IndexMemory() + stats.Memory() - d.memory)
	d.memory = stats.Memory()
}

// SlotMemory estimates each hash slot's share of the indexes' memory.
func (s *Set) SlotMemory() *[slot.Count]int64 {
	shares := new([slot.Count]int64)
	for _, d := range s.indexes {
		if d.index != nil {
			d.index.AddSlotMemory(shares)
		}
	}
	return shares
}

// follow makes the indexes those of the keyspace's definitions.
func (s *Set) follow() {
	definitions := s.ks.Indexes()
	for name, d := range s.indexes {
		if next := definitions.Get(name); d.continuesAs(next) {
			d.definition = next
			s.notify()
		} else if next != d.definition {
			s.discard(d)
			delete(s.indexes, name)
		}
	}
	if s.indexes == nil {
		s.indexes = map[string]*derived{}
	}
	s.version, s.byPrefix, s.lengths = definitions.Version(), map[string][]*derived{}, nil
	s.pending = nil
	for _, definition := range definitions.All() {
		d := s.indexes[definition.Name]
		if d == nil {
			d = derive(definition)
			s.indexes[definition.Name] = d
			s.building.Store(true)
			s.notify()
		}
		if d.index != nil && d.pending() {
			s.pending = append(s.pending, d)
		}
		if !d.active() {
			continue
		}
		for _, prefix := range d.index.Schema().Prefixes {
			s.byPrefix[prefix], s.lengths = append(s.byPrefix[prefix], d), append(s.lengths, len(prefix))
		}
	}
	slices.Sort(s.lengths)
	s.lengths = slices.Compact(s.lengths)
}

func derive(definition *keyspace.IndexDefinition) *derived {
	d := &derived{definition: definition}
	parsed, err := schema.Parse(indexedArgs(definition))
	if err == nil {
		d.index, err = index.New(parsed)
	}
	if err != nil {
		d.err = schema.Replyf("ERR this node cannot read the definition of the index: %v", err)
		return d
	}
	if d.active() {
		d.scan = &scan{}
	}
	return d
}

func (s *Set) notify() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// NoSuchIndex is the error of a query. Libraries match on its text.
func NoSuchIndex(name string) error { return schema.Replyf("%.200s: no such index", name) }

// find returns the up-to-date index of a name or an alias.
func (s *Set) find(name string) (*derived, error) {
	s.Update()
	definition := s.ks.Indexes().Resolve(name)
	if definition == nil {
		return nil, NoSuchIndex(name)
	}
	d := s.indexes[definition.Name]
	return d, d.err
}

// Schema returns the parsed definition of a name or an alias.
func (s *Set) Schema(name string) (*schema.Schema, error) {
	d, err := s.find(name)
	if err != nil {
		return nil, err
	}
	return d.index.Schema(), nil
}

// errIncomplete does not name the key, because the client may not be allowed to see it.
const errIncomplete schema.Reply = "ERR The index lacks a document that exceeds its limits, so results would be incomplete. " +
	"FT.INFO names the key under 'Index Errors': shorten or delete it."

// A View is an open view of an index.
type View struct {
	*index.View
	Name  string // of the index, not of an alias
	index *index.Index
}

// Open returns a view of an index at a time, which the caller must Close. If the index is still
// being built, Open does one step of that, and returns nil unless it was the last and the index is accepted.
func (s *Set) Open(name string, now int64) (*View, error) {
	d, err := s.find(name)
	if err != nil {
		return nil, err
	}
	if !d.definition.Build.Accepted() && !s.undecided(d) {
		return nil, ErrNoMemory
	}
	if s.build(d); d.scan != nil || s.undecided(d) {
		return nil, nil
	}
	if _, _, found := d.index.BeyondLimits(); found {
		return nil, errIncomplete
	}
	d.uses++
	s.viewed[d.index] = struct{}{}
	if s.ks.BeforeChange == nil {
		s.ks.BeforeChange = s.preserve
	}
	v := d.index.View(now)
	if d.definition.Build.State == keyspace.IndexReverted {
		v.UnknownField = errFieldUndone
	}
	return &View{v, d.definition.Name, d.index}, nil
}

// Close ends a view.
func (s *Set) Close(v *View) {
	if v.View.Close(); !v.index.Viewed() {
		delete(s.viewed, v.index)
	}
	if len(s.viewed) == 0 {
		s.ks.BeforeChange = nil
	}
}

func (s *Set) preserve(key []byte, o keyspace.Object) {
	for x := range s.viewed {
		if x.Preserve(s.ks, key, o) {
			s.save(string(key))
			s.Touched(0, key)
		}
	}
}

// Keys returns the keys that an index holds, or will once it is built, without those of hidden slots.
// It looks at every key of the database.
func (s *Set) Keys(name string) (keys []string, err error) {
	d, err := s.find(name)
	if err != nil {
		return nil, err
	}
	s.ks.DB(0).Each(func(key []byte, ref keyspace.Ref) bool {
		if d.index.Has(key) || (d.scan != nil || !d.active()) && index.Accepts(d.index.Schema(), ref) {
			keys = append(keys, string(key))
		}
		return true
	})
	return keys, nil
}

// HasDocuments reports whether an index of a definition would hold a key that exists at a time. It may look at every key
// of the database.
func HasDocuments(ks *keyspace.Keyspace, definition *schema.Schema, now int64) (found bool) {
	ks.DB(0).Each(func(_ []byte, ref keyspace.Ref) bool {
		until := ref.LivesUntil()
		found = (until == keyspace.NoExpire || until >= now) && index.Accepts(definition, ref)
		return !found
	})
	return found
}
