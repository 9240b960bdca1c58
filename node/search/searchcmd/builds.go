package searchcmd

import (
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/search"
)

// BuildEnv is what Builds needs from the engine.
type BuildEnv struct {
	Data
	Logger     *slog.Logger
	MaxMemory  *atomic.Int64 // maxmemory; 0: no limit
	BaseMemory int64         // what an empty node counts toward maxmemory
	Primary    func() bool
	// TryUnit runs fn as a unit of its own, unless the node cannot log one now.
	TryUnit func(fn func(*command.Ctx))
}

// Builds logs whether new indexes fit in maxmemory; see package search. It implements search.Host.
// Callers hold the engine's lock.
type Builds struct{ env BuildEnv }

// NewBuilds returns the host for env.Indexes.
func NewBuilds(env BuildEnv) *Builds { return &Builds{env} }

// OverLimit implements search.Host.
func (b *Builds) OverLimit() bool {
	limit := b.env.MaxMemory.Load()
	return limit != 0 && b.env.BaseMemory+b.env.Keyspace().MemoryUsed() > limit
}

// Primary implements search.Host.
func (b *Builds) Primary() bool { return b.env.Primary() }

// LogOutcomes implements search.Host. The effects are small, so they do not wait for room in the log.
func (b *Builds) LogOutcomes() { b.env.TryUnit(b.decide) }

// begin makes a definition that the unit has just stored pending. before is the one that it has replaced, or nil.
func (b *Builds) begin(x *command.Ctx, before, d *keyspace.IndexDefinition) {
	if build := search.FirstBuild(before, d.Args); !build.Accepted() && b.env.MaxMemory.Load() != 0 {
		x.SetIndexBuild(d.Name, build)
	}
}

// BeginCopies starts the builds of the definitions that the unit has taken from another shard.
func (b *Builds) BeginCopies(x *command.Ctx, before []*keyspace.IndexDefinition) {
	now := x.KS.Indexes().All()
	if slices.Equal(now, before) {
		return
	}
	replaced := map[string]*keyspace.IndexDefinition{}
	for _, d := range before {
		replaced[d.Name] = d
	}
	for _, d := range now {
		if d != replaced[d.Name] {
			b.begin(x, replaced[d.Name], d)
		}
	}
}

// decide adds the outcomes of finished builds to the unit under way.
func (b *Builds) decide(x *command.Ctx) {
	for _, d := range b.env.Indexes.Outcomes() {
		if d.Build.State == keyspace.IndexFailed {
			b.env.Logger.Warn("stopped building a search index because it exceeds maxmemory", "index", d.Name, "maxmemory", b.env.MaxMemory.Load())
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
func (b *Builds) MayRevert() bool {
	st := b.env.Keyspace().Ownership()
	return st == nil || st.Access(command.IndexSlot) == migration.Serve
}

// revertIndex undoes an FT.ALTER that has failed on this shard or on another.
func revertIndex(x *command.Ctx, failed *keyspace.IndexDefinition) {
	build := search.FirstBuild(x.KS.Indexes().Get(failed.Name), failed.AcceptedArgs())
	if build.Accepted() {
		build.State = keyspace.IndexReverted
	}
	x.SetIndex(failed.Name, failed.AcceptedArgs())
	x.SetIndexBuild(failed.Name, build)
}

// Building is search.Set.Building. It needs no lock.
func (c *Commands) Building() bool { return c.env.Indexes.Building() }
