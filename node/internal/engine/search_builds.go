package engine

import (
	"context"
	"slices"

	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/internal/storage/level"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/fanout"
	"github.com/redoubtdb/redoubt/node/internal/search"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/wal"
)

// indexBuilds logs whether new indexes fit in maxmemory; see package search. It implements search.Host.
// The lock is held, except for revertFor.
type indexBuilds struct{ e *Engine }

// OverLimit implements search.Host.
func (b indexBuilds) OverLimit() bool {
	limit := b.e.Limits.Memory.Load()
	return limit != 0 && withoutData+b.e.ks.MemoryUsed() > limit
}

// Primary implements search.Host.
func (b indexBuilds) Primary() bool { return b.e.term != nil }

// LogOutcomes implements search.Host. The effects are small, so they do not wait for room in the log.
func (b indexBuilds) LogOutcomes() {
	e := b.e
	if !b.mayLog() || e.frozen.by.Load() != nil {
		return
	}
	_, _ = e.internalUnit(wal.ByUnknown, func() error { // its only error is the term's end, and then the next primary decides
		b.decide(&e.ctx)
		return nil
	})
}

func (b indexBuilds) mayLog() bool {
	t := b.e.term
	return t != nil && !t.leaving && !t.tainted && b.e.Level() >= level.IndexFailures
}

// begin makes a definition that the unit has just stored pending. before is the one that it has replaced, or nil.
func (b indexBuilds) begin(x *command.Ctx, before, d *keyspace.IndexDefinition) {
	if build := search.FirstBuild(before, d.Args); !build.Accepted() && x.Writes(level.IndexFailures) && b.e.Limits.Memory.Load() != 0 {
		x.SetIndexBuild(d.Name, build)
	}
}

// beginCopies is begin for the definitions that the unit has taken from another shard.
func (b indexBuilds) beginCopies(before []*keyspace.IndexDefinition) {
	now := b.e.ks.Indexes().All()
	if slices.Equal(now, before) {
		return
	}
	replaced := map[string]*keyspace.IndexDefinition{}
	for _, d := range before {
		replaced[d.Name] = d
	}
	for _, d := range now {
		if d != replaced[d.Name] {
			b.begin(&b.e.ctx, replaced[d.Name], d)
		}
	}
}

// decide adds the outcomes of finished builds to the unit under way.
func (b indexBuilds) decide(x *command.Ctx) {
	e := b.e
	if !x.Writes(level.IndexFailures) {
		return
	}
	for _, d := range e.indexes.Outcomes() {
		if d.Build.State == keyspace.IndexFailed {
			e.log.Warn("stopped building a search index because it exceeds maxmemory", "index", d.Name, "maxmemory", e.Limits.Memory.Load())
		}
		x.SetIndexBuild(d.Name, d.Build)
	}
	for _, d := range x.KS.Indexes().All() {
		if d.Build.MustRevert() && b.MayRevert() {
			revertIndex(x, d)
		}
	}
}

// MayRevert implements search.Host.
func (b indexBuilds) MayRevert() bool {
	st := b.e.ks.Ownership()
	return st == nil || st.Access(command.IndexSlot) == migration.Serve
}

// revertIndex undoes an FT.ALTER that has failed on this shard or on another.
func revertIndex(x *command.Ctx, failed *keyspace.IndexDefinition) {
	build := search.FirstBuild(x.KS.Indexes().Get(failed.Name), failed.AcceptedArgs())
	if build.Accepted() {
		build.State = keyspace.IndexReverted
	}
	if x.SetIndex(failed.Name, failed.AcceptedArgs()); x.Writes(level.IndexFailures) {
		x.SetIndexBuild(failed.Name, build)
	}
}

// revertFor serves fanout.Revert.
func (b indexBuilds) revertFor(ctx context.Context, failed *keyspace.IndexDefinition) error {
	e := b.e
	_, err := e.runInternalUnit(ctx, wal.ByUnknown, func() error {
		if !b.MayRevert() {
			return errNotOwner
		}
		if fanout.SameDefinition(e.ks.Indexes().Get(failed.Name), failed) {
			revertIndex(&e.ctx, failed)
		}
		return nil
	})
	return err
}
