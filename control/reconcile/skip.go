package reconcile

import (
	"context"
	"strings"
)

// SkippingSnapshotter is a Snapshotter that can leave out of files what has no equivalent.
type SkippingSnapshotter interface {
	// Skipping is one that does, and tells what it has left out.
	Skipping(tell func(notes []string)) Snapshotter
}

// IndexSkippingSnapshotter is a SkippingSnapshotter for search indexes only.
type IndexSkippingSnapshotter interface {
	SkippingIndexes(tell func(notes []string)) Snapshotter
}

// IncompleteSnapshotter is a Snapshotter that can begin a cluster with only some of another's files.
type IncompleteSnapshotter interface {
	AllowingIncomplete() Snapshotter
}

// skipping is s as a cluster's allow_incomplete, and skip_unsupported or skip_unsupported_indexes ask.
// What is left out becomes an event.
func (d *Driver) skipping(ctx context.Context, c *Cluster, s Snapshotter) Snapshotter {
	tell := func(notes []string) {
		e := Event{Warning: true, Reason: "DataLeftOut", Message: strings.Join(notes, " ")}
		if err := d.cfg.Store.AddEvent(ctx, keyCluster+c.Name, e); err != nil {
			d.log.Warn("data was skipped, but the event could not be recorded", "cluster", c.Name, "notes", e.Message, "err", err)
		}
	}
	if able, ok := s.(IncompleteSnapshotter); ok && c.Spec.AllowIncomplete {
		s = able.AllowingIncomplete()
	}
	if able, ok := s.(SkippingSnapshotter); ok && c.Spec.SkipUnsupported {
		return able.Skipping(tell)
	}
	if able, ok := s.(IndexSkippingSnapshotter); ok && c.Spec.SkipUnsupportedIndexes {
		return able.SkippingIndexes(tell)
	}
	return s
}
