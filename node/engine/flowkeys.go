package engine

import (
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/node/flow"
)

// Blocked clients wait for a budget by key. They keep their places in the key's queue, and the key has one ticket for
// all of them. So a push never skips a worker, and a worker that gives up and reconnects does not start again: the
// key keeps its age until it has served one client.
//
// While a key waits, it may have something for its clients, and nil would be a wrong reply. A client whose time is up
// then becomes late instead. It is served in its turn, or gets nil as soon as none of its keys is held for it.

// keepAgeFor is how long a key remembers its age while it has no blocked client.
const keepAgeFor = time.Minute

// gatedKeys are the keys that have had to wait at a gate. The engine's lock guards them.
type gatedKeys struct {
	byKey map[watchKey]*gatedKey
	// tried are the keys, and unsure the late clients, that settle has to look at.
	tried  []watchKey
	unsure []*blockedClient

	lock      sync.Locker // the engine's, between scripts
	waits     func() *waitTable
	contentOf func(watchKey) content
	serve     func(watchKey)
	timeOut   func(*blockedClient)
}

type gatedKey struct {
	ticket  flow.Ticket
	pending bool        // some of its clients are still to be run, when the ticket is woken
	served  bool        // one of them has had the turn of the ticket's age
	hasLate bool        // one of them may be late
	forget  *time.Timer // see keepAgeFor; may be nil
}

func newGatedKeys(e *Engine) gatedKeys {
	return gatedKeys{
		byKey: map[watchKey]*gatedKey{}, lock: e, contentOf: e.contentOf,
		waits:   func() *waitTable { return e.waits },
		timeOut: func(b *blockedClient) { e.tryEnd(b, byTimeout) },
		serve: func(k watchKey) {
			e.wake(k.db, []byte(k.key))
			e.serveNow(time.Now())
		},
	}
}

// canBeDeferred reports whether a command minds command.Ctx.Deferred.
func canBeDeferred(cmd *command.Command) bool {
	return cmd.Flags&command.Blocking != 0 && cmd.Categories&(command.CatList|command.CatSortedSet) != 0
}

// endDeferredPop has the keys of a deferred pop served in their turn, without another push.
func (f *Flow) endDeferredPop(s *Session) {
	s.e.ctx.Deferred = false
	b := s.blocked
	if b == nil { // it got an error
		return
	}
	for _, k := range b.keys {
		if !b.wakes(f.keys.contentOf(k)) {
			continue
		}
		key := f.keys.open(k)
		if !key.pending {
			f.Waits.Add(1)
			key.pending = true
			key.ticket.Wake() // the client's own unit has to end first
		}
	}
}

// mayDefer reports whether admitBlocked may refuse b.
func (f *Flow) mayDefer(b *blockedClient) bool {
	f.assess(b.s, b.cmd, b.wait.Args, 0)
	return len(f.needs.gates) > 0
}

// admitBlocked reports whether a client that a key has woken may be served now. If not, the key waits at a gate.
// gatedKeys.settle must follow.
func (f *Flow) admitBlocked(k watchKey, b *blockedClient) bool {
	if !f.mayDefer(b) && f.keys.byKey[k] == nil {
		return true
	}

	key := f.keys.open(k)
	if key.served {
		// Otherwise a busy key would stay ahead of all other clients.
		key.ticket.Renew(b.age)
		key.served = false
	}
	waited := key.pending
	key.pending = !key.ticket.Pass(f.needs.gates...)
	if !key.pending {
		f.keys.tried = append(f.keys.tried, k)
		return true
	}

	if !waited {
		f.Waits.Add(1)
	}
	if f.needs.backlog {
		b.s.memory.WakeWhenDrained(&key.ticket)
	}
	return false
}

// mostPassedOver bounds the work of one push to a key at which thousands of clients wait.
const mostPassedOver = 64

// keyPass goes once through the clients of keys that are ready.
type keyPass struct {
	key        watchKey
	passedOver int // clients of that key that have to wait
}

// try runs the command of a key's next client, if the gates allow it. It returns errKeyWaits if the later clients have
// to wait too.
func (p *keyPass) try(f *Flow, k watchKey, b *blockedClient, run func(*blockedClient) error) error {
	if p.key != k {
		*p = keyPass{key: k}
	}

	if p.passedOver == 0 && f.admitBlocked(k, b) {
		err := run(b)
		if b.answer != nil && !b.more {
			f.keys.noteServed(k)
		}
		return err
	}
	if p.passedOver > 0 && !f.mayDefer(b) {
		return run(b) // the key's ticket stays for the earlier client
	}

	// A client with several keys may wait for a large element of another one, which must not delay this key's.
	if len(b.keys) == 1 || p.passedOver == mostPassedOver {
		return errKeyWaits
	}
	p.passedOver++
	return nil
}

// open returns the state of a key, which is new unless the key has waited.
func (g *gatedKeys) open(k watchKey) *gatedKey {
	key := g.byKey[k]
	if key != nil {
		return key
	}
	key = &gatedKey{ticket: flow.Ticket{Shared: true}}
	key.ticket.Wake = func() { time.AfterFunc(0, func() { g.retry(k, key) }) }
	key.ticket.Renew(flow.Now())
	g.byKey[k] = key
	return key
}

// noteServed follows the reply to a client that a key has woken.
func (g *gatedKeys) noteServed(k watchKey) {
	if key := g.byKey[k]; key != nil {
		key.served = true
	}
}

// noteEmptied hears that a key has nothing for its clients any more. Late ones need not wait for its turn to learn that.
func (g *gatedKeys) noteEmptied(k watchKey) {
	if key := g.byKey[k]; key != nil && key.pending && key.hasLate {
		key.ticket.Wake()
	}
}

// noteLeft hears that a client no longer waits for its keys. A key without clients gives up its place, because paused
// workers are evicted for those who wait. It keeps its age.
func (g *gatedKeys) noteLeft(b *blockedClient) {
	if len(g.byKey) == 0 {
		return
	}
	for _, k := range b.keys {
		if key := g.byKey[k]; key != nil && key.pending && g.waits().queues[k] == nil {
			key.pending = false
			g.finish(k, key)
		}
	}
}

// retry serves the clients of a key whose ticket was woken.
func (g *gatedKeys) retry(k watchKey, key *gatedKey) {
	g.lock.Lock()
	defer g.lock.Unlock()
	if g.byKey[k] != key || !key.pending {
		return
	}
	g.serve(k)

	// If no client has tried the gates, the key has nothing for those that are left.
	if q := g.waits().queues[k]; q == nil || !q.wakes(g.contentOf(k)) {
		key.pending = false
		g.tried = append(g.tried, k)
		g.settle()
	}
}

// holds reports whether one of the keys of b waits at a gate, and may have something for it. If so, b is looked at
// again when that key is done. unsure says that the keyspace shows a unit that may still be rolled back.
func (g *gatedKeys) holds(b *blockedClient, unsure bool) bool {
	if broken.Is(broken.HeldPopTimesOut) {
		return false
	}
	i := slices.IndexFunc(b.keys, func(k watchKey) bool {
		key := g.byKey[k]
		return key != nil && key.pending && (unsure || b.wakes(g.contentOf(k)))
	})
	if i >= 0 {
		g.byKey[b.keys[i]].hasLate = true
	}
	return i >= 0
}

// settle ends the waits of keys whose clients have all been run, and times out the late clients that nothing holds.
func (g *gatedKeys) settle() {
	for _, k := range g.tried {
		if key := g.byKey[k]; key != nil && !key.pending {
			g.finish(k, key)
		}
	}
	for _, b := range g.unsure {
		if b.late && b.s.blocked == b && !b.postponed && !g.holds(b, false) {
			g.timeOut(b)
		}
	}
	g.tried, g.unsure = nil, nil
}

// finish ends the wait of a key.
func (g *gatedKeys) finish(k watchKey, key *gatedKey) {
	key.ticket.StepAside()
	if q := g.waits().queues[k]; q != nil && key.hasLate {
		for at := q.Front(); at != nil; at = at.Next() {
			g.unsure = append(g.unsure, at.Value.(*waiter).client)
		}
	}
	key.hasLate = false

	if key.forget != nil {
		key.forget.Stop()
	}
	// A key that still has blocked clients, or no elements, has not missed its turn.
	if key.served || g.waits().queues[k] != nil || !g.contentOf(k).found {
		delete(g.byKey, k)
		return
	}
	key.forget = time.AfterFunc(keepAgeFor, func() {
		g.lock.Lock()
		defer g.lock.Unlock()
		if g.byKey[k] == key && !key.pending {
			delete(g.byKey, k)
		}
	})
}

// clear forgets all keys, which have no blocked clients any more.
func (g *gatedKeys) clear() {
	for _, key := range g.byKey {
		key.ticket.StepAside()
		if key.forget != nil {
			key.forget.Stop()
		}
	}
	clear(g.byKey)
	g.tried, g.unsure = nil, nil
}
