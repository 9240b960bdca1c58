package engine

import (
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/tracking"
	"github.com/redoubtdb/redoubt/node/resp"
)

// Client-side caching. That a client has read a key is noted under the hold of the lock in which it read, and
// that a key has changed in the unit that changes it: no change can be missed. What clients are told leaves
// once the change is committed, and behind the replies to what they read before (push.go). When the
// node loses its place as primary or its data is loaded anew, all that clients have cached is no good.

// tracked is what CLIENT TRACKING has set for a client.
type tracked struct {
	redirect   *Session // who is told in its place; nil: the client itself
	broken     bool     // and is gone
	bcast      bool
	optIn      bool
	optOut     bool
	noLoop     bool
	caching    bool // CLIENT CACHING was said for the next command
	prefixes   map[string]struct{}
	prefixSize int64
}

// invalidation is what the engine keeps of client-side caching.
type invalidation struct {
	table    tracking.Table
	trackers map[int64]*Session // by id
	flushed  bool               // since the unit began, any key may have changed
	maxKeys  int64              // tracking-table-max-keys, 0: no limit
}

// invalidateChannel is where a client that speaks RESP2 is told of changes in another one's place.
const invalidateChannel = "__redis__:invalidate"

// TrackingMaxKeys is the parameter tracking-table-max-keys. The lock is held.
func (e *Engine) TrackingMaxKeys() int64 { return e.caches.maxKeys }

// SetTrackingMaxKeys changes that.
func (e *Engine) SetTrackingMaxKeys(n int64) {
	e.caches.maxKeys = n
	e.limitTracking()
}

// remember notes which keys a command of s, which reads, has named.
func (e *Engine) remember(s *Session, cmd *command.Command, args [][]byte) {
	if len(e.caches.trackers) == 0 || cmd.Flags&command.ReadOnly == 0 || cmd.Flags&(command.RunScript|command.RunFunction) != 0 {
		return
	}
	if r := e.scripts.run; r != nil && s == e.scripts.client {
		s = r.by // what a script reads is tracked for its caller
	}
	t := s.tracking
	if t == nil || t.bcast || t.optIn && !t.caching || t.optOut && t.caching {
		return
	}
	keys, _ := cmd.AppendKeys(nil, args)
	for _, k := range keys {
		if k.Flags&command.KeyNot == 0 {
			e.caches.table.Read(s.id, args[k.Index])
		}
	}
	e.limitTracking()
}

// invalidate tells those who have cached a key that it has changed.
func (e *Engine) invalidate(key []byte, by *Session) {
	c := &e.caches
	if len(c.trackers) == 0 {
		return
	}
	id := int64(tracking.Nobody)
	if by != nil {
		id = by.id
	}
	e.tellReaders(string(key), c.table.Changed(key, id), e.acting)
}

// tellReaders tells who has read a key, but for whoever changes it and does not want to hear of that.
func (e *Engine) tellReaders(key string, readers []int64, by *Session) {
	if u := &e.undo; u.open && len(readers) > 0 {
		u.readers = append(u.readers, trackedKey{key, slices.Clone(readers)})
	}
	for _, id := range readers {
		s := e.caches.trackers[id]
		if s == nil || s.tracking.bcast || s.tracking.noLoop && s == by {
			continue
		}
		e.tellChanged(s, []string{key})
	}
}

// tellChanged tells a client, or who hears in its place, of keys that have changed; nil: all may have.
func (e *Engine) tellChanged(s *Session, keys []string) {
	t, to := s.tracking, s
	if t.redirect != nil {
		if t.redirect.leaves() {
			t.broken = true
			if s.proto >= 3 {
				w := resp.Writer{Proto: 3}
				w.Push(2)
				w.BulkString("tracking-redir-broken")
				w.Int(t.redirect.id)
				e.push(s, w.B)
			}
			return
		}
		to = t.redirect
	}
	w := resp.Writer{Proto: to.proto}
	switch {
	case to.proto >= 3:
		w.Push(2)
		w.BulkString("invalidate")
	case to != s && to.subscribed.Load():
		w.Array(3)
		w.BulkString("message")
		w.BulkString(invalidateChannel)
	default:
		return // it could not tell the message from a reply
	}
	if keys == nil {
		w.Null()
	} else {
		w.Array(len(keys))
		for _, key := range keys {
			w.BulkString(key)
		}
	}
	e.push(to, w.B)
}

// invalidateAll says that any key may have changed.
func (e *Engine) invalidateAll() { e.caches.flushed = len(e.caches.trackers) > 0 }

// tellTrackers tells of what has gathered while the unit ran.
func (e *Engine) tellTrackers() {
	c := &e.caches
	if len(c.trackers) == 0 {
		return
	}
	for _, change := range c.table.Take() {
		all := change.Keys(tracking.Nobody)
		for _, id := range change.Clients {
			s, keys := c.trackers[id], all
			if s.tracking.noLoop {
				if keys = change.Keys(id); len(keys) == 0 {
					continue
				}
			}
			e.tellChanged(s, keys)
		}
	}
	if c.flushed {
		c.flushed = false
		c.table.Forget()
		for _, id := range slices.Sorted(maps.Keys(c.trackers)) {
			e.tellChanged(c.trackers[id], nil)
		}
	}
}

// limitTracking forgets keys beyond tracking-table-max-keys, and tells who has read them.
func (e *Engine) limitTracking() {
	c := &e.caches
	for {
		if keys, _, _ := c.table.Size(); c.maxKeys == 0 || int64(keys) <= c.maxKeys {
			return
		}
		key, readers := c.table.Drop()
		e.tellReaders(key, readers, nil)
	}
}

// track begins or changes what a client is told.
func (s *Session) track(t *tracked, prefixes [][]byte) {
	c := &s.e.caches
	if c.trackers == nil {
		c.trackers = map[int64]*Session{}
	}
	c.trackers[s.id] = s
	if old := s.tracking; old != nil {
		t.prefixes, t.prefixSize = old.prefixes, old.prefixSize
	}
	s.tracking = t
	if t.redirect != nil {
		t.redirect.redirectTarget = true
	}
	if !t.bcast {
		return
	}
	if len(prefixes) == 0 {
		prefixes = [][]byte{nil}
	}
	if t.prefixes == nil {
		t.prefixes = map[string]struct{}{}
	}
	for _, p := range prefixes {
		if _, there := t.prefixes[string(p)]; !there {
			t.prefixes[string(p)] = struct{}{}
			t.prefixSize += watchedMemory + int64(len(p))
			c.table.Follow(s.id, string(p))
		}
	}
}

// stopTracking ends it. The lock is held.
func (s *Session) stopTracking() {
	if s.tracking == nil {
		return
	}
	c := &s.e.caches
	for p := range s.tracking.prefixes {
		c.table.Unfollow(s.id, p)
	}
	s.tracking = nil
	delete(c.trackers, s.id)
	if len(c.trackers) == 0 {
		c.table.Forget() // nobody is left to be told
	}
}
