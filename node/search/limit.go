package search

import (
	"slices"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/search/schema"
)

// A new index is pending until the primary has logged whether it fits in maxmemory (keyspace.IndexBuild). Every node
// builds it meanwhile, in free memory only, and answers no search from it. A node that reaches its limit abandons the
// build. On the primary that is the outcome. A replica starts again if the primary accepts the index, or if it is promoted.

// ErrNoMemory is the error of a search of a failed index.
const ErrNoMemory schema.Reply = "OOM The index was not built because it exceeds 'maxmemory'. Drop it, and create it again when there is enough memory."

// errFieldUndone is the error for an unknown field after an FT.ALTER was undone. The client that got OK for it still
// expects its fields, whose names the definition no longer has.
const errFieldUndone schema.Reply = "OOM The index lacks a field of the query, and its last FT.ALTER was undone because it exceeds 'maxmemory'. " +
	"Repeat FT.ALTER when there is enough memory."

// Host is the node of a Set. Its methods are called under the engine's lock.
type Host interface {
	// OverLimit reports whether the keys and all indexes exceed maxmemory.
	OverLimit() bool
	// Primary reports whether the node is its shard's primary.
	Primary() bool
	// MayRevert reports whether the shard may change definitions, and so undo an FT.ALTER.
	MayRevert() bool
	// LogOutcomes logs Set.Outcomes and undoes failed FT.ALTERs in a unit of its own, if the node can.
	LogOutcomes()
}

// FirstBuild returns the state in which a definition begins. before is the one that it replaces, or nil.
func FirstBuild(before *keyspace.IndexDefinition, args []string) keyspace.IndexBuild {
	var accepted []string
	if before != nil {
		accepted = before.AcceptedArgs()
	}
	switch common := min(len(accepted), len(args)); {
	case !slices.Equal(accepted[:common], args[:common]):
		return keyspace.IndexBuild{State: keyspace.IndexPending}
	case common == len(args): // an FT.ALTER is undone
		return keyspace.IndexBuild{}
	default:
		return keyspace.IndexBuild{State: keyspace.IndexPending, Fallback: common}
	}
}

// abandonment says in which role a node has abandoned a build.
type abandonment uint8

const (
	notAbandoned abandonment = iota
	asReplica
	asPrimary
)

// indexedArgs returns what is derived from a definition. After a failed FT.ALTER, that is the earlier index.
func indexedArgs(d *keyspace.IndexDefinition) []string {
	if d.Build.MustRevert() {
		return d.AcceptedArgs()
	}
	return d.Args
}

// needsIndex is false for a new index that has failed.
func needsIndex(d *keyspace.IndexDefinition) bool {
	return d.Build.State != keyspace.IndexFailed || d.Build.MustRevert()
}

func (d *derived) pending() bool { return d.definition.Build.State == keyspace.IndexPending }

// active reports whether keys are indexed. Otherwise the index stays empty.
func (d *derived) active() bool {
	return d.index != nil && d.abandoned == notAbandoned && needsIndex(d.definition)
}

// continuesAs reports whether only the state of the build has changed, in a way that keeps the index.
func (d *derived) continuesAs(next *keyspace.IndexDefinition) bool {
	return next != nil && next.Build != d.definition.Build && d.active() && needsIndex(next) && slices.Equal(indexedArgs(d.definition), indexedArgs(next))
}

// PendingMemory is the memory of the pending indexes. It is released before it would cause an eviction or an OOM error.
func (s *Set) PendingMemory() (bytes int64) {
	for _, d := range s.pending {
		bytes += d.memory + d.growth
	}
	return bytes + s.releasable
}

// enforceLimit abandons pending indexes, the largest first, until the node is within maxmemory.
func (s *Set) enforceLimit() {
	for len(s.pending) > 0 && s.Host.OverLimit() {
		var largest *derived
		for _, d := range s.pending {
			if d.index.Stats().Docs > 0 && (largest == nil || d.memory > largest.memory) {
				largest = d
			}
		}
		switch {
		case largest == nil:
			return
		case s.Host.Primary():
			s.reset(largest, asPrimary)
		default:
			s.reset(largest, asReplica)
		}
	}
}

// reset empties a pending index, and starts its build again unless that is abandoned.
func (s *Set) reset(d *derived, abandoned abandonment) {
	s.save()
	d.stopGraphs()
	s.ks.SetIndexMemory(s.ks.IndexMemory() - d.memory)
	s.startRelease(d)
	*d = *derive(d.definition)
	if d.abandoned = abandoned; abandoned != notAbandoned {
		d.scan = nil
	}
	s.follow()
	s.notify()
}

// Outcomes returns the pending definitions whose builds have ended on this primary, each with its next state.
func (s *Set) Outcomes() (outcomes []keyspace.IndexDefinition) {
	s.Update()
	rebuilding := false // an accepted index has yet to take its memory, as after a restart
	for _, d := range s.indexes {
		rebuilding = rebuilding || d.scan != nil && !d.pending()
	}
	for _, d := range s.pending {
		next := *d.definition
		switch {
		case d.abandoned == asPrimary:
			next.Build.State = keyspace.IndexFailed
		case d.active() && d.scan == nil && !rebuilding:
			next.Build = keyspace.IndexBuild{}
		default:
			continue
		}
		outcomes = append(outcomes, next)
	}
	return outcomes
}

// AwaitsOutcome reports whether an index is pending, and Open can do nothing more for it.
func (s *Set) AwaitsOutcome(name string) bool {
	d, err := s.find(name)
	return err == nil && d.scan == nil && s.undecided(d)
}

// undecided reports whether this shard's primary has yet to log something about an index.
func (s *Set) undecided(d *derived) bool {
	return d.index != nil && (d.pending() || d.definition.Build.MustRevert() && s.Host.MayRevert())
}

// decide does the primary's part, and reports whether it must be called again.
func (s *Set) decide() (again bool) {
	due := false
	for _, d := range s.indexes {
		if d.abandoned == asReplica && s.Host.Primary() {
			s.reset(d, notAbandoned)
		}
		if s.undecided(d) {
			again, due = true, due || d.scan == nil
		}
	}
	if due {
		s.Host.LogOutcomes()
	}
	return again
}
