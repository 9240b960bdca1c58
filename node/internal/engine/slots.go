package engine

import (
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/cluster"
	"github.com/redoubtdb/redoubt/node/internal/pubsub"
	"github.com/redoubtdb/redoubt/node/resp"
)

// ClusterSettings are the settings of cluster mode that the engine uses.
type ClusterSettings struct {
	HoldTimeout  int64 // cluster-hold-timeout, in milliseconds
	EndpointType cluster.EndpointType
	SlotStats    bool // cluster-slot-stats-enabled
}

// clusterState is what routing needs, derived from the shard's ownership and the view. The lock guards it.
type clusterState struct {
	partial   bool    // the log has ownership, and not every slot may be served
	leaseOver bool    // the primary's lease had expired when the batch began
	current   keySlot // of the cluster client's request that was admitted last
	ClusterSettings
	shard  int
	source cluster.Source // nil: the node is not in cluster mode
	view   *cluster.View  // nil: there is none yet

	slots    *slot.Map // the view's, merged with the shard's own
	assigned []cluster.Assignment
	owned    slot.Set // by this shard, fenced or not
	serves   slot.Set // owned and not fenced
	fenced   slot.Set // outgoing or incoming, and waiting for the decision

	uncommitted *uncommittedSlots // nil: there are none
	held        map[*Session]struct{}
	usage       *slotTable
	keys        []command.KeyPos // scratch
}

// uncommittedSlots are slots whose access a primary has changed by an entry that may not be committed yet.
type uncommittedSlots struct {
	slots slot.Set
	term  *term
	seq   uint64
}

// ClusterSettings returns the settings, for CONFIG. The lock is held.
func (e *Engine) ClusterSettings() *ClusterSettings { return &e.cluster.ClusterSettings }

func (e *Engine) initCluster(cfg Config) {
	c := &e.cluster
	c.ClusterSettings = ClusterSettings{HoldTimeout: 30_000, EndpointType: cluster.ByIP}
	c.shard, c.source = cfg.Shard, cfg.Cluster
	if c.source != nil {
		c.usage = new(slotTable)
	}
}

func (e *Engine) clusterClient(s *Session) cluster.Client {
	return cluster.Client{TLS: s.peer.TLS, Local: s.peer.Local, Prefer: e.cluster.EndpointType}
}

// ViewChanged takes the current view from Config.Cluster. Requests of cluster clients are held until the
// first call. The lock is not held.
func (e *Engine) ViewChanged() {
	e.Lock()
	defer e.lock.Unlock()
	c := &e.cluster
	if c.source == nil {
		return
	}
	before := c.view
	c.view = c.source.View()
	if before == nil || c.view == nil || before.Slots != c.view.Slots {
		e.deriveSlots()
	}
	e.releaseHeld()
}

// slotsChanged follows a change of the shard's ownership from before. On a primary it is called once the unit
// that makes the change has ended. The lock is held.
func (e *Engine) slotsChanged(before *migration.State) {
	if now := e.ks.Ownership(); now == before || now != nil && now.SameAccess(before) {
		return
	}
	c := &e.cluster
	owned, serves := c.owned, c.serves
	e.deriveSlots()
	if t := e.term; t != nil {
		changed := differing(owned, c.owned).Union(differing(serves, c.serves))
		changed = changed.Minus(acquired(before).Intersect(c.serves))
		if u := c.uncommitted; u != nil && u.term == t && u.seq > t.Committed() {
			changed = changed.Union(u.slots)
		}
		c.uncommitted = &uncommittedSlots{slots: changed, term: t, seq: t.executed}
	}
	e.releaseHeld()
}

// acquired returns the slots that a shard was ready to take over. If it serves them now, their source has committed
// the release. Any later primary would acquire them too, so replies need not wait for this one's entry.
func acquired(before *migration.State) (slots slot.Set) {
	if before.Has(migration.Ready) {
		for _, m := range before.Moves() {
			if m.Phase == migration.Ready {
				slots = slots.Union(m.Slots)
			}
		}
	}
	return slots
}

func differing(a, b slot.Set) slot.Set { return a.Minus(b).Union(b.Minus(a)) }

// awaitOwnership makes the unit's reply wait for the entry that has last changed the access to a slot.
func (e *Engine) awaitOwnership(at int) {
	switch u := e.cluster.uncommitted; {
	case u == nil:
	case u.term != e.term || u.seq <= u.term.Committed():
		e.cluster.uncommitted = nil
	case u.slots.Has(at):
		e.wait = max(e.wait, u.seq)
	}
}

// awaitAllOwnership is awaitOwnership for a reply about all slots.
func (e *Engine) awaitAllOwnership() {
	if u := e.cluster.uncommitted; u != nil && u.term == e.term && u.seq > u.term.Committed() {
		e.wait = max(e.wait, u.seq)
	}
}

// deriveSlots recomputes which slots are served, and lets go of what clients have in those that are gone.
func (e *Engine) deriveSlots() {
	c, state := &e.cluster, e.ks.Ownership()
	before := c.owned
	c.partial, c.owned, c.serves, c.fenced = false, slot.Set{}, slot.Set{}, slot.Set{}
	if state == nil && c.view == nil && before.Empty() {
		return
	}
	c.slots = new(slot.Map)
	if state != nil {
		c.slots.Merge(state.Map())
	}
	if c.view != nil {
		c.slots.Merge(c.view.Slots)
	}
	c.assigned = cluster.Assignments(c.slots)
	if state != nil {
		c.deriveFrom(state)
	} else if c.shard == 0 && c.slots.Owned(0) == slot.All() { // it has never been resharded
		c.owned, c.serves = slot.All(), slot.All()
	}
	if c.view == nil {
		c.serves = slot.Set{}
	}
	if lost := before.Minus(c.owned); !lost.Empty() {
		e.slotsLost(&lost)
	}
}

// deriveFrom reads the shard's log. A newer claim in the view overrides it: the log is then behind, as that
// of a replica or of a recovered shard can be.
func (c *clusterState) deriveFrom(state *migration.State) {
	logged, owned := state.Map(), state.Owned()
	for at := range slot.Count {
		access := state.Access(at)
		c.partial = c.partial || access != migration.Serve
		if c.slots.Generation(at) > logged.Generation(at) && owned.Has(at) {
			continue
		}
		if owned.Has(at) {
			c.owned.Add(at)
		}
		switch access {
		case migration.Serve:
			c.serves.Add(at)
		case migration.Hold:
			c.fenced.Add(at)
		}
	}
}

// slotsLost ends the waits, watches, cached keys and shard subscriptions in slots that another shard will change
// from now on.
func (e *Engine) slotsLost(lost *slot.Set) {
	gone := func(key string) bool { return lost.Has(slot.Of([]byte(key))) }
	for _, w := range e.waits.all() {
		if len(w.keys) > 0 && gone(w.keys[0].key) {
			e.tryEnd(w.client, byRole)
		}
	}
	for k, sessions := range e.watched {
		if !gone(k.key) {
			continue
		}
		for s, w := range sessions {
			s.watchBroken, w.inDoubt = true, true
		}
	}
	for _, channel := range e.listeners.Matching(pubsub.Shard, nil) {
		if gone(channel) {
			e.endShardSubscriptions(channel)
		}
	}
	e.invalidateAll() // finding the slots' keys would take a pass over the whole tracking table
	e.sendPushes()
}

// endShardSubscriptions tells a channel's subscribers that they are none any more, as Redis does. Clients then
// subscribe again, and are redirected.
func (e *Engine) endShardSubscriptions(channel string) {
	var subscribers []*Session
	e.listeners.EachListener(pubsub.Shard, []byte(channel), func(s *Session) { subscribers = append(subscribers, s) })
	for _, s := range subscribers {
		e.listeners.Unsubscribe(s, pubsub.Shard, channel)
		s.subscribed.Store(e.listeners.Listens(s)) // listenMemory is for the client's own goroutine to change
		w := resp.Writer{Proto: s.proto}
		w.Push(3)
		w.BulkString(ends[pubsub.Shard])
		w.BulkString(channel)
		w.Int(int64(e.listeners.Count(s, pubsub.Shard)))
		e.push(s, w.B)
	}
}
