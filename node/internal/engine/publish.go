package engine

import (
	"github.com/redoubtdb/redoubt/node/internal/pubsub"
	"github.com/redoubtdb/redoubt/node/resp"
)

// Publish/subscribe. Who listens to what is in package pubsub; when a message leaves, in push.go.

// encoded is a message for any number of clients, in each protocol as soon as somebody wants it.
type encoded struct {
	write func(*resp.Writer)
	size  int       // bytes of its strings
	as    [2][]byte // for RESP2 and RESP3
}

// messageFrame is about what a message takes beside its strings.
const messageFrame = 48

func (m *encoded) to(s *Session) []byte {
	at := &m.as[0]
	if s.proto >= 3 {
		at = &m.as[1]
	}
	if *at == nil {
		w := resp.Writer{Proto: s.proto, B: make([]byte, 0, m.size+messageFrame)}
		m.write(&w)
		*at = w.B
	}
	return *at
}

// broadcast sends a message that originates on this node, and returns how many clients hear it.
func (e *Engine) broadcast(m keptMessage) (heard int) {
	e.keepMessage(m)
	return e.deliver(&e.listeners, m.kind, m.channel, m.text)
}

// deliver sends a message to its subscribers in a table, and returns how many that are.
func (e *Engine) deliver(to *pubsub.Table[*Session], kind pubsub.Kind, channel, message []byte) (heard int) {
	word := "message"
	if kind == pubsub.Shard {
		word = "smessage"
	}
	m := encoded{size: len(channel) + len(message), write: func(w *resp.Writer) {
		w.Push(3)
		w.BulkString(word)
		w.Bulk(channel)
		w.Bulk(message)
	}}
	to.EachListener(kind, channel, func(s *Session) {
		e.push(s, m.to(s))
		heard++
	})
	if kind == pubsub.Shard || to.Names(pubsub.Pattern) == 0 {
		return heard
	}
	var pm encoded
	last := ""
	to.EachPattern(channel, func(pattern string, s *Session) {
		if pm.write == nil || pattern != last {
			last = pattern
			pm = encoded{size: len(pattern) + m.size, write: func(w *resp.Writer) {
				w.Push(4)
				w.BulkString("pmessage")
				w.BulkString(pattern)
				w.Bulk(channel)
				w.Bulk(message)
			}}
		}
		e.push(s, pm.to(s))
		heard++
	})
	return heard
}

// subscriptionsChanged notes what follows from what the client listens to now.
func (s *Session) subscriptionsChanged() {
	s.subscribed.Store(s.e.listeners.Listens(s))
	s.listenMemory = s.e.listeners.Memory(s)
}

// Subscribed tells whether the client listens to channels. The lock is not needed.
func (s *Session) Subscribed() bool { return s.subscribed.Load() }

// onlyListens tells whether the client may send little but subscriptions: in RESP2 it could not tell
// a reply from a message.
func (s *Session) onlyListens() bool { return s.proto < 3 && s.subscribed.Load() }

// forgetAtOnce is how many subscriptions of a client that is gone are forgotten under one hold
// of the engine's lock.
const forgetAtOnce = 1 << 10

// forgetSubscriptions is for a client that is gone.
func (s *Session) forgetSubscriptions() {
	for done := !s.subscribed.Load(); !done; {
		s.e.lock.Lock()
		done = s.e.listeners.Forget(s, forgetAtOnce)
		s.e.lock.Unlock()
	}
}

// unsubscribeAll is for a client that goes on.
func (s *Session) unsubscribeAll() {
	for !s.e.listeners.Forget(s, forgetAtOnce) {
	}
	s.subscriptionsChanged()
}

// cutStrayListeners ends the clients that listen to what their user may not hear any more.
func (e *Engine) cutStrayListeners(asking *Session) {
	for s := range e.clients {
		if !s.subscribed.Load() || s.user().Unrestricted() || s.mayHearAll() {
			continue
		}
		if s == asking {
			s.over.Store(true) // it is answered first
			continue
		}
		s.end(errChannelTaken)
	}
}

func (s *Session) mayHearAll() bool {
	u := s.user()
	for _, k := range kinds {
		for _, name := range s.e.listeners.Of(s, k) {
			if !u.MayHear(name, k == pubsub.Pattern) {
				return false
			}
		}
	}
	return true
}
