package broker

import (
	"errors"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub/push"
)

// The markers take the place of a message's kind.
const (
	// markStart comes first. Its channel is "1" if the stream continues the one that the replica named. In cluster
	// mode, its text is the number of the node's last message so far; see FeedFirst.
	markStart = "S"
	// markEnd follows the last message of a term. Its channel is the term's epoch.
	markEnd = "E"
	// markAck asks the replica to acknowledge the record's entry, see package acks.
	markAck = "A"
)

// ErrLastMessage ends a stream that has delivered every message of its term.
var ErrLastMessage = errors.New("the primary's term is over")

// Stream is both ends of the message stream from a primary to its replicas. Each record names the entry that was
// the last when its message was published. A replica delivers the message once it has applied that entry, so a
// subscriber finds the data that it is told about.
//
// Markers delimit a term's messages. A replica that finds a gap between two streams closes its subscribers.
type Stream struct {
	env     *Env
	local   *Subscribers
	backlog *backlog

	// through is the epoch of a term that has ended and whose messages were all delivered here;
	// 0 while those of a term are still being delivered, or after some were lost.
	through int64
	begun   bool // the node has been a primary, or has received a record from one

	// On a primary.
	feeds    *Feeds
	replicas map[*replica]struct{}

	// On a replica.
	starting   bool          // the stream's first record is yet to come
	ended      chan struct{} // closed when the stream ends; nil: there is none
	awaited    *awaitedEntry // nil: no record waits
	firstUntil time.Time     // see awaitsFirst
}

// ReplicaConn is the connection on which a replica receives the stream.
type ReplicaConn interface {
	push.Conn
	// End closes it without blocking, and reports whether it was open.
	End(error) bool
}

type replica struct {
	conn    ReplicaConn
	markers bool
}

// StreamRequest is what a replica sends to ask for the stream.
type StreamRequest struct {
	Markers bool   // it understands them
	After   int64  // the epoch whose messages it has delivered completely; 0: none
	AckKey  string // its key, if it understands markAck
}

// Serve streams every message that is published here to c, until stop or the end of the
// term, which closes c. ack takes the replica's acknowledgements. The lock is not held.
func (s *Stream) Serve(c ReplicaConn, req StreamRequest) (ack func(seq uint64), stop func()) {
	s.env.lockBetweenUnits()
	defer s.env.Lock.Unlock()
	if !s.env.Primary() {
		c.End(s.env.ErrLost)
		return func(uint64) {}, func() {}
	}
	r := &replica{conn: c, markers: req.Markers}
	s.replicas[r] = struct{}{}
	if req.Markers {
		s.start(c, req.After)
	}
	remove := func() {
		s.env.lockBetweenUnits()
		defer s.env.Lock.Unlock()
		delete(s.replicas, r)
	}
	if req.AckKey == "" {
		return func(uint64) {}, remove
	}
	request := streamRecord(markAck, nil, nil)
	tail, generation := s.env.Tail()
	acked := s.env.Acks.Open(req.AckKey, tail, func(seq uint64) { c.Push(request, seq, generation) })
	return acked.Ack, func() { acked.Close(); remove() }
}

// start sends markStart and, if the stream continues the epoch after, the backlog.
func (s *Stream) start(c push.Conn, after int64) {
	defer s.env.SendPushes()
	number := s.feeds.markStreamStart()
	if !s.backlog.continues(after) {
		s.env.Pushes.Add(c, streamRecord(markStart, []byte("0"), number))
		return
	}
	s.env.Pushes.Add(c, streamRecord(markStart, []byte("1"), number))
	for _, m := range s.backlog.messages {
		if !m.notification { // a replica generates its own
			s.env.Pushes.Add(c, m.record())
		}
	}
}

// send queues a message for the replicas.
func (s *Stream) send(m message) {
	if len(s.replicas) == 0 || !s.env.Primary() {
		return
	}
	record := m.record()
	for r := range s.replicas {
		s.env.Pushes.Add(r.conn, record)
	}
}

// end closes the streams of a term that is over.
func (s *Stream) end(epoch int64, seq, generation uint64) {
	s.env.Acks.EndTerm()
	last := streamRecord(markEnd, strconv.AppendInt(nil, epoch, 10), nil)
	for r := range s.replicas {
		if r.markers {
			r.conn.Push(last, seq, generation)
		}
		r.conn.End(s.env.ErrLost)
	}
	clear(s.replicas)
	s.through = epoch
}

// join starts to deliver the messages of a term, which continue the earlier ones or not.
func (s *Stream) join(continuous bool) {
	if s.begun && !continuous {
		s.local.CloseAll()
	}
	s.begun, s.through = true, 0
}

func (m message) record() []byte { return streamRecord(strconv.Itoa(int(m.kind)), m.channel, m.text) }

// streamRecord is a record without its entry, which package server puts before it.
func streamRecord(kind string, channel, text []byte) []byte {
	var w resp.Writer
	w.BulkString(kind)
	w.Bulk(channel)
	w.Bulk(text)
	return w.B
}
