package engine

import (
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/node/pubsub/push"
)

// speaking is the client whose command runs. What it is sent itself comes behind its reply.
type speaking struct {
	s   *Session
	out *resp.Writer
	seq uint64 // that what was written behind the reply waits for
}

// sendPushes passes the pushes of the unit that has just ended to their connections. If the term ends before
// the unit is committed, those connections are closed, like the ones that wait for a reply (see Commits).
func (e *Engine) sendPushes() {
	e.Tracker.EndUnit()
	if len(e.pushes.Items()) == 0 {
		return
	}
	seq, generation := e.term.tail()
	by, own := &e.speaking, push.Conn(nil)
	if by.s != nil {
		own = by.s.client
	}
	var recent recentMessages
	for _, p := range e.pushes.Items() {
		if p.To == own {
			by.out.Raw(p.Data)
			by.seq = max(by.seq, seq)
			continue
		}
		if to, shares := p.To.(MessageConn); shares && len(p.Data) >= sharedFrom {
			to.PushMessage(recent.of(p.Data), seq, generation)
			continue
		}
		p.To.Push(p.Data, seq, generation)
	}
	e.pushes.Reset()
}

// MessageConn is a push.Conn that counts a message once for all of its receivers.
type MessageConn interface {
	PushMessage(m *flow.Message, seq, generation uint64)
}

// sharedFrom is the size from which that saves more than a connection needs to hold the message.
const sharedFrom = 256

// recentMessages recognises the receivers of one message. They follow each other, in at most two protocols.
type recentMessages struct {
	messages [2]*flow.Message
	next     int
}

func (r *recentMessages) of(data []byte) *flow.Message {
	for _, m := range r.messages {
		if m != nil && &m.Data[0] == &data[0] && len(m.Data) == len(data) {
			return m
		}
	}
	m := &flow.Message{Data: data}
	r.messages[r.next] = m
	r.next = 1 - r.next
	return m
}

// recipient implements push.Recipient.
type recipient struct{ s *Session }

func (r recipient) Conn() push.Conn { return r.s.client }
func (r recipient) Proto() int      { return r.s.proto }

// hears tells whether the client is sent what it has not asked for, which must not overtake
// replies that are on their way.
func (s *Session) hears() bool { return s.monitors || s.subscribed.Load() || s.tracking != nil }
