package engine

import (
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/routing"
)

// slotsChanged follows a change of the shard's ownership from before. On a primary it is called once the unit
// that makes the change has ended. The lock is held.
func (e *Engine) slotsChanged(before *migration.State) {
	var log routing.Log
	if e.term.logs() {
		log = e.term.Term
	}
	e.Router.OwnershipChanged(before, log, e.Executed())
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
			s.watchBroken, w.InDoubt = true, true
		}
	}
	e.Broker.Subscribers.EndShardChannels(gone)
	e.Tracker.InvalidateAll() // finding the slots' keys would take a pass over the whole tracking table
	e.sendPushes()
}
