package routing

import (
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/relay/cluster"
)

// Env is what a Router needs from the engine.
type Env struct {
	Shard   int            // the number of the node's shard
	Source  cluster.Source // nil: the node is not in cluster mode
	Started time.Time      // the origin of the deadlines of Hold
	Lock    sync.Locker    // the engine's lock

	// ReplyAfter is the entry whose commit the current reply waits for. The router only raises it.
	ReplyAfter *uint64
	// Keyspace returns the shard's current data, which includes its ownership.
	Keyspace func() *keyspace.Keyspace
	// IndexMemory estimates each slot's share of the search indexes, in bytes.
	IndexMemory func() *[slot.Count]int64
	// SlotsLost is called with slots that the shard no longer owns.
	SlotsLost func(*slot.Set)
}

// Settings are the settings of cluster mode that CONFIG changes.
type Settings struct {
	HoldTimeout  int64 // cluster-hold-timeout, in milliseconds
	EndpointType cluster.EndpointType
	SlotStats    bool // cluster-slot-stats-enabled
}

// Router routes the requests of one node.
type Router struct {
	env Env

	partial   bool    // the log has ownership, and not every slot may be served
	leaseOver bool    // the primary's lease had expired when the batch began
	current   KeySlot // of the request that was routed last
	Settings  Settings
	view      *cluster.View // nil: there is none yet

	slots    *slot.Map // the view's, merged with the shard's own
	assigned []cluster.Assignment
	owned    slot.Set // by this shard, fenced or not
	serves   slot.Set // owned and not fenced
	fenced   slot.Set // outgoing or incoming, and waiting for the decision

	uncommitted *uncommittedSlots // nil: there are none
	held        map[Waiter]struct{}
	usage       *slotTable       // nil: the node is not in cluster mode
	keys        []command.KeyPos // scratch
}

// New returns a router that serves no slots until ViewChanged is called.
func New(env Env) Router {
	r := Router{env: env, Settings: Settings{HoldTimeout: 30_000, EndpointType: cluster.ByIP}}
	if r.Enabled() {
		r.usage = new(slotTable)
	}
	return r
}

// Enabled reports whether the node is in cluster mode.
func (r *Router) Enabled() bool { return r.env.Source != nil }

// Shard returns the number of the node's shard. Like Enabled, it needs no lock.
func (r *Router) Shard() int { return r.env.Shard }

// Owns reports whether the shard owns the slot of a key or a shard channel, fenced or not.
func (r *Router) Owns(key []byte) bool { return r.owned.Has(slot.Of(key)) }

// Partial reports whether the shard's log excludes some slots, so that standalone clients need CheckStandalone.
func (r *Router) Partial() bool { return r.partial }

// Served returns the slots that the shard owns and has not fenced.
func (r *Router) Served() slot.Set { return r.serves }

// ViewChanged takes the lock and reads the current view from Env.Source.
func (r *Router) ViewChanged() {
	r.env.Lock.Lock()
	defer r.env.Lock.Unlock()
	if !r.Enabled() {
		return
	}
	before := r.view
	r.view = r.env.Source.View()
	if before == nil || r.view == nil || before.Slots != r.view.Slots {
		r.DeriveSlots()
	}
	r.ReleaseHeld()
}

// DeriveSlots recomputes which slots are served, and reports those that are lost. The engine calls it after
// replacing the keyspace.
func (r *Router) DeriveSlots() {
	state := r.env.Keyspace().Ownership()
	before := r.owned
	r.partial, r.owned, r.serves, r.fenced = false, slot.Set{}, slot.Set{}, slot.Set{}
	if state == nil && r.view == nil && before.Empty() {
		return
	}
	r.slots = new(slot.Map)
	if state != nil {
		r.slots.Merge(state.Map())
	}
	if r.view != nil {
		r.slots.Merge(r.view.Slots)
	}
	r.assigned = cluster.Assignments(r.slots)
	if state != nil {
		r.deriveFrom(state)
	} else if r.env.Shard == 0 && r.slots.Owned(0) == slot.All() { // it has never been resharded
		r.owned, r.serves = slot.All(), slot.All()
	}
	if r.view == nil {
		r.serves = slot.Set{}
	}
	if lost := before.Minus(r.owned); !lost.Empty() {
		r.env.SlotsLost(&lost)
	}
}

// deriveFrom reads the shard's log. A newer claim in the view overrides it: the log is then behind, as that
// of a replica or of a recovered shard can be.
func (r *Router) deriveFrom(state *migration.State) {
	logged, owned := state.Map(), state.Owned()
	for at := range slot.Count {
		access := state.Access(at)
		r.partial = r.partial || access != migration.Serve
		if r.slots.Generation(at) > logged.Generation(at) && owned.Has(at) {
			continue
		}
		if owned.Has(at) {
			r.owned.Add(at)
		}
		switch access {
		case migration.Serve:
			r.serves.Add(at)
		case migration.Hold:
			r.fenced.Add(at)
		}
	}
}
