package broker

import (
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub"
	"github.com/redoubtdb/redoubt/node/pubsub/push"
)

type message struct {
	kind          pubsub.Kind
	channel, text []byte
	notification  bool // of the keyspace; otherwise a client has published it
}

// encoded is a message for any number of clients. It is encoded once per protocol, on first use.
type encoded struct {
	write func(*resp.Writer)
	size  int       // bytes of its strings
	as    [2][]byte // for RESP2 and RESP3
}

// messageFrame is about what a message takes apart from its strings.
const messageFrame = 48

func (e *encoded) in(proto int) []byte {
	at := &e.as[0]
	if proto >= 3 {
		at = &e.as[1]
	}
	if *at == nil {
		w := resp.Writer{Proto: proto, B: make([]byte, 0, e.size+messageFrame)}
		e.write(&w)
		*at = w.B
	}
	return *at
}

// deliver queues m once for each matching subscription in a table, and returns their number.
func (m message) deliver(to *pubsub.Table[Subscriber], q *push.Queue) (n int) {
	if to.Names(pubsub.Pattern) == 0 && to.Listeners(m.kind, m.channel) == 0 {
		return 0
	}
	word := "message"
	if m.kind == pubsub.Shard {
		word = "smessage"
	}
	plain := encoded{size: len(m.channel) + len(m.text), write: func(w *resp.Writer) {
		w.Push(3)
		w.BulkString(word)
		w.Bulk(m.channel)
		w.Bulk(m.text)
	}}
	to.EachListener(m.kind, m.channel, func(c Subscriber) {
		q.Add(c.Conn(), plain.in(c.Proto()))
		n++
	})
	if m.kind == pubsub.Shard || to.Names(pubsub.Pattern) == 0 {
		return n
	}
	var matched encoded
	last := ""
	to.EachPattern(m.channel, func(pattern string, c Subscriber) {
		if matched.write == nil || pattern != last {
			last = pattern
			matched = encoded{size: len(pattern) + plain.size, write: func(w *resp.Writer) {
				w.Push(4)
				w.BulkString("pmessage")
				w.BulkString(pattern)
				w.Bulk(m.channel)
				w.Bulk(m.text)
			}}
		}
		q.Add(c.Conn(), matched.in(c.Proto()))
		n++
	})
	return n
}
