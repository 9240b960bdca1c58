package engine

import (
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/internal/pubsub"
	"github.com/redoubtdb/redoubt/node/internal/routing"
	"github.com/redoubtdb/redoubt/node/resp"
)

// slotsChanged follows a change of the shard's ownership from before. On a primary it is called once the unit
// that makes the change has ended. The lock is held.
func (e *Engine) slotsChanged(before *migration.State) {
	var log routing.Log
	if e.term != nil {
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
