// Package tracking implements client-side caching: CLIENT TRACKING and its invalidation messages.
//
// By default, a client gets one invalidation for a key that it has read, and must read the key again to get
// another. In broadcast mode it gets one for every change under its prefixes, collected per unit, but only
// for keys that its user may read. As in Redis, keys are tracked by name, whatever their database.
//
// The engine's lock guards everything here. The engine reports a read before it releases the lock, and a change
// within the unit that makes it, so no change is missed. Invalidations are sent through package push: after the
// change is committed, and after the replies to earlier reads.
package tracking

import (
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub/push"
)

// Env is what a Tracker needs from the engine. Reads and writes do not use it while no client tracks keys.
type Env struct {
	Pushes *push.Queue
	// Current returns the client whose command is running, or nil.
	Current func() Client
	// Find returns the connected client with an ID, or nil.
	Find func(id int64) Client
}

// Client is a client that tracks keys, or receives another one's invalidations. Its values must be comparable.
type Client interface {
	push.Recipient
	ID() int64
	// User returns its current rules. A change of the rules yields another pointer.
	User() *acl.User
	// Subscribed reports whether it is in pub/sub mode.
	Subscribed() bool
	// Closing reports whether it has disconnected, or will after its last reply.
	Closing() bool
	// State returns the value of the last SetState, at first nil.
	State() *State
	SetState(*State)
	// MarkRedirectTarget records that a client has named this one in REDIRECT.
	MarkRedirectTarget()
}

const (
	defaultMaxKeys = 1_000_000
	// invalidateChannel carries redirected invalidations in RESP2.
	invalidateChannel = "__redis__:invalidate"
)

// Tracker sends the invalidations of one node.
type Tracker struct {
	env     Env
	table   Table
	clients map[int64]*State // by ID; nil until the first one, which saves Active a load
	flushed bool             // any key may have changed in the current unit
	maxKeys int64            // 0: no limit
	undo    undoLog
}

// New returns a tracker without clients.
func New(env Env) Tracker {
	return Tracker{env: env, maxKeys: defaultMaxKeys}
}

// Active reports whether any client tracks keys.
func (t *Tracker) Active() bool { return len(t.clients) > 0 }

// Stats are the counts that INFO reports.
type Stats struct{ Clients, Keys, Items, Prefixes int }

// Stats returns the current counts.
func (t *Tracker) Stats() Stats {
	keys, items, prefixes := t.table.Size()
	return Stats{len(t.clients), keys, items, prefixes}
}

// MaxKeys returns tracking-table-max-keys.
func (t *Tracker) MaxKeys() int64 { return t.maxKeys }

// SetMaxKeys sets tracking-table-max-keys, and invalidates the keys beyond it.
func (t *Tracker) SetMaxKeys(n int64) {
	t.maxKeys = n
	t.evict()
}

// start turns tracking on for s.client, or replaces its options. Earlier prefixes are kept.
func (t *Tracker) start(s *State, prefixes [][]byte) {
	c := s.client
	s.cachedAs = c.User()
	if old := c.State(); old != nil {
		s.prefixes, s.memory, s.cachedAs = old.prefixes, old.memory, old.cachedAs
	} else if earlier := t.clients[c.ID()]; earlier != nil { // of a resumed connection's last link
		t.unregister(earlier)
	}
	if t.clients == nil {
		t.clients = map[int64]*State{}
	}
	t.clients[c.ID()] = s
	c.SetState(s)
	if s.redirect != nil {
		s.redirect.MarkRedirectTarget()
	}
	if !s.bcast {
		return
	}
	if len(prefixes) == 0 {
		prefixes = [][]byte{nil}
	}
	if s.prefixes == nil {
		s.prefixes = map[string]struct{}{}
	}
	for _, p := range prefixes {
		if _, ok := s.prefixes[string(p)]; !ok {
			s.prefixes[string(p)] = struct{}{}
			s.memory += prefixOverhead + int64(len(p))
			t.table.Follow(c.ID(), string(p))
		}
	}
}

// Stop turns tracking off for the client that has state s, which may be nil.
func (t *Tracker) Stop(s *State) {
	if s == nil {
		return
	}
	if s.client.SetState(nil); t.clients[s.client.ID()] == s {
		t.unregister(s)
	}
}

func (t *Tracker) unregister(s *State) {
	for p := range s.prefixes {
		t.table.Unfollow(s.client.ID(), p)
	}
	delete(t.clients, s.client.ID())
	if !t.Active() {
		t.table.Forget()
	}
}

// RecordRead records the keys of a command, if it only reads and the client with state s may cache its reply.
func (t *Tracker) RecordRead(s *State, cmd *command.Command, args [][]byte) {
	if !s.tracksReads() || cmd.Flags&command.ReadOnly == 0 || cmd.Flags&(command.RunScript|command.RunFunction) != 0 {
		return
	}
	keys, _ := cmd.AppendKeys(nil, args)
	for _, k := range keys {
		if k.Flags&command.KeyNot == 0 {
			t.table.Read(s.client.ID(), args[k.Index])
		}
	}
	t.evict()
}

// RecordKey records a key that a reading command has found through its data. RecordRead follows for that command.
func (t *Tracker) RecordKey(s *State, key []byte) {
	if s.tracksReads() {
		t.table.Read(s.client.ID(), key)
	}
}

// Changed invalidates a key that the current client, if there is one, has changed.
func (t *Tracker) Changed(key []byte) {
	if t.Active() {
		t.invalidate(key, false)
	}
}

// Expired is Changed for an expiry, which is broadcast to the current client even with NOLOOP.
func (t *Tracker) Expired(key []byte) {
	if t.Active() {
		t.invalidate(key, true)
	}
}

func (t *Tracker) invalidate(key []byte, expired bool) {
	current, writer := t.env.Current(), int64(Nobody)
	if current != nil && !expired {
		writer = current.ID()
	}
	t.sendToReaders(string(key), t.table.Changed(key, writer), current)
}

// InvalidateAll makes the next EndUnit tell every client to drop its cache.
func (t *Tracker) InvalidateAll() { t.flushed = t.Active() }

// EndUnit queues the invalidations that were collected during the unit.
func (t *Tracker) EndUnit() {
	if t.Active() {
		t.sendCollected()
	}
}

func (t *Tracker) sendCollected() {
	for _, change := range t.table.Take() {
		all := change.Keys(Nobody)
		for _, id := range change.Clients {
			s, keys := t.clients[id], all
			if s.noLoop {
				if keys = change.Keys(id); len(keys) == 0 {
					continue
				}
			}
			t.broadcast(s, keys)
		}
	}
	if t.flushed {
		t.flushed = false
		t.table.Forget()
		for _, id := range slices.Sorted(maps.Keys(t.clients)) {
			t.send(t.clients[id], nil)
		}
	}
}

// broadcast invalidates those of keys that the client's user may read.
func (t *Tracker) broadcast(s *State, keys []string) {
	user := s.client.User()
	readable := user.Readable(keys)
	if len(readable) < len(keys) && user != s.cachedAs {
		// The client may have cached a withheld key under its earlier rules, and that copy would stay stale.
		s.cachedAs = user
		t.send(s, nil)
		return
	}
	if len(readable) > 0 {
		t.send(s, readable)
	}
}

// evict invalidates keys until the table is within its limit.
func (t *Tracker) evict() {
	for {
		if keys, _, _ := t.table.Size(); t.maxKeys == 0 || int64(keys) <= t.maxKeys {
			return
		}
		key, readers := t.table.Drop()
		t.sendToReaders(key, readers, nil)
	}
}

// sendToReaders invalidates a key that has left the table. It skips the writer if that has set NOLOOP.
func (t *Tracker) sendToReaders(key string, readers []int64, writer Client) {
	t.undo.record(key, readers)
	for _, id := range readers {
		s := t.clients[id]
		if s == nil || s.bcast || s.noLoop && s.client == writer {
			continue
		}
		t.send(s, []string{key})
	}
}

// send queues an invalidation for a client or its redirect target. nil stands for all keys.
func (t *Tracker) send(s *State, keys []string) {
	to := s.client
	if s.redirect != nil {
		if s.redirect.Closing() {
			t.reportBrokenRedirect(s)
			return
		}
		to = s.redirect
	}
	w := resp.Writer{Proto: to.Proto()}
	switch {
	case w.Proto >= 3:
		w.Push(2)
		w.BulkString("invalidate")
	case to != s.client && to.Subscribed():
		w.Array(3)
		w.BulkString("message")
		w.BulkString(invalidateChannel)
	default:
		return // it could not tell the message from a reply
	}
	if keys == nil {
		w.Null()
	} else {
		w.BulkStrings(keys)
	}
	t.env.Pushes.Add(to.Conn(), w.B)
}

func (t *Tracker) reportBrokenRedirect(s *State) {
	s.broken = true
	if s.client.Proto() >= 3 {
		w := resp.Writer{Proto: 3}
		w.Push(2)
		w.BulkString("tracking-redir-broken")
		w.Int(s.redirect.ID())
		t.env.Pushes.Add(s.client.Conn(), w.B)
	}
}
