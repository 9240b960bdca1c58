package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/node/engine/bulk"
)

// watchKey is a key as WATCH names it.
type watchKey struct {
	db  int
	key string
}

// watched is a key that a client watches, as it was found then.
type watched struct {
	key     watchKey
	existed bool
	expired bool // it was past its expiry already: for a client there was none
	due     int  // so were as many of its fields

	bulk.Watch // for live restores
}

// observe notes the key's present state.
func (w *watched) observe(e *Engine, now int64) {
	db, key := w.key.db, []byte(w.key.key)
	is := e.keyState(db, key, now)
	w.existed, w.expired, w.due = is.exists, is.expired, e.dueFields(db, key, now)
}

// watchTable knows who watches a key.
type watchTable map[watchKey]map[*Session]*watched

// keyState is what a key is for clients: there is none when it is absent or past
// its expiry, and to lose it in the second case is no change.
type keyState struct{ exists, expired bool }

// touch breaks the transactions of those who watch the key, which has changed to
// what now tells.
func (t watchTable) touch(db int, key []byte, now func(key []byte) keyState) {
	for s, w := range t[watchKey{db, string(key)}] {
		w.Writes++
		if w.expired && !now(key).exists {
			w.expired, w.existed = false, false
			continue
		}
		s.watchBroken = true
	}
}

// expired says that the last touch of the key was the expiry of it or of some fields.
func (t watchTable) expired(db int, key []byte) {
	for _, w := range t[watchKey{db, string(key)}] {
		w.Writes--
	}
}

// touchDB breaks the transactions of those who watch a key of db for whom it has
// changed when all of the database was flushed or swapped.
func (t watchTable) touchDB(db int, now func(key []byte) keyState) {
	for k, sessions := range t {
		if k.db != db {
			continue
		}
		for s, w := range sessions {
			w.InDoubt = true
			next := now([]byte(k.key))
			if w.existed && !w.expired || next.exists && !next.expired {
				s.watchBroken = true
			}
			w.existed, w.expired = next.exists, next.expired
		}
	}
}

// touchAll breaks everybody's transactions.
func (t watchTable) touchAll() {
	for _, sessions := range t {
		for s, w := range sessions {
			s.watchBroken, w.InDoubt = true, true
		}
	}
}

func (s *Session) watch(db int, key []byte, now int64) {
	t := s.e.watched
	k := watchKey{db, string(key)}
	if t[k] == nil {
		t[k] = map[*Session]*watched{}
	}
	if t[k][s] == nil {
		w := &watched{key: k}
		w.observe(s.e, now)
		t[k][s], s.watching = w, append(s.watching, w)
		if u := &s.e.undo; u.recording {
			u.watches.added = append(u.watches.added, w)
		}
		s.watchMemory += watchedMemory + int64(len(key))
	}
}

// unwatch forgets everything that the client watches.
func (s *Session) unwatch() {
	s.unwatchSome(len(s.watching))
	s.watching, s.watchMemory, s.watchBroken = nil, 0, false
}

// unwatchSome forgets the last n keys that the client watches.
func (s *Session) unwatchSome(n int) {
	t, keep := s.e.watched, len(s.watching)-n
	for _, w := range s.watching[keep:] {
		delete(t[w.key], s)
		if len(t[w.key]) == 0 {
			delete(t, w.key)
		}
	}
	s.watching = s.watching[:keep]
}

// unwatchAtOnce is how many keys of a client that is gone are forgotten
// under one hold of the engine's lock.
const unwatchAtOnce = 1 << 10

// forgetWatched is unwatch for a client that is gone, when nothing any
// more makes it one step.
func (s *Session) forgetWatched() {
	long := len(s.watching) > unwatchAtOnce
	for len(s.watching) > 0 {
		s.e.lock.take(long)
		s.unwatchSome(min(unwatchAtOnce, len(s.watching)))
		s.e.lock.release(long)
	}
}

// watchFailed reports whether a watched key has changed, or it or a field of it has expired since it
// was watched without having been deleted yet.
func (s *Session) watchFailed(now int64) bool {
	if s.watchBroken {
		return true
	}
	for _, w := range s.watching {
		db, key := w.key.db, []byte(w.key.key)
		if !w.expired && (s.e.keyState(db, key, now).expired || s.e.dueFields(db, key, now) > w.due) {
			return true
		}
	}
	return false
}

func (e *Engine) keyState(db int, key []byte, now int64) keyState {
	ref, ok := e.ks.DB(db).Lookup(key)
	return keyState{ok, ok && ref.LivesUntil() != keyspace.NoExpire && now > ref.LivesUntil()}
}

// dueFields counts the fields of a key that are past their expiry.
func (e *Engine) dueFields(db int, key []byte, now int64) int {
	if e.ks.DB(db).ExpiringHashes() == 0 {
		return 0
	}
	ref, _ := e.ks.DB(db).Lookup(key)
	return ref.Hash().At(now).Due()
}

func watch(x *command.Ctx) {
	s := SessionOf(x)
	if s.tx != nil {
		x.Out.Error("ERR WATCH inside MULTI is not allowed")
		return
	}
	for _, key := range x.Args[1:] {
		s.watch(x.DB, key, x.Now-x.ExpiryLag)
	}
	x.Out.OK()
}

func unwatch(x *command.Ctx) {
	SessionOf(x).unwatch()
	x.Out.OK()
}
