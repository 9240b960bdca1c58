package search

import (
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

// Summaries describes the indexes to an observer, by name. It changes nothing.
func (s *Set) Summaries() (all []insight.Index) {
	for _, name := range slices.Sorted(maps.Keys(s.indexes)) {
		d := s.indexes[name]
		summary := insight.Index{Name: insight.Shown(name), State: s.stateOf(d), Progress: s.progress(d)}
		if d.index != nil {
			stats := d.index.Stats()
			summary.Documents, summary.Bytes = stats.Docs, stats.Memory()
			summary.Failures, summary.PendingVectors = stats.Failures.Count, stats.PendingVectors
		}
		all = append(all, summary)
	}
	return all
}

func (s *Set) stateOf(d *derived) string {
	switch {
	case d.err != nil:
		return "unreadable"
	case !needsIndex(d.definition):
		return "failed"
	case s.progress(d) < 1:
		return "building"
	case d.definition.Build.State == keyspace.IndexReverted:
		return "reverted"
	}
	return "ready"
}
