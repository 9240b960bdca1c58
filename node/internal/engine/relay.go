package engine

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/node/internal/pubsub"
	"github.com/redoubtdb/redoubt/node/resp"
)

// Messages are not in the log. The primary streams them to its replicas, each with the entry that
// was the last when it was published. A replica delivers a message once it has applied that entry,
// so a subscriber that hears of data finds it.
//
// A subscriber misses no message while it stays connected. The stream therefore has markers, and
// a replica that finds a gap between two streams closes its subscribers.

// The markers take the place of a message's kind.
const (
	// markStart comes first. Its channel is "1" if the stream continues the one that the replica named.
	markStart = "S"
	// markEnd follows the last message of a term. Its channel is the term's epoch.
	markEnd = "E"
	// markAck asks the replica to acknowledge the record's entry, see package acks.
	markAck = "A"
)

// ErrLastMessage ends a stream that has delivered every message of its term.
var ErrLastMessage = errors.New("the primary's term is over")

var errMissedMessages = errors.New("node: the subscriber may have missed messages")

// messageFlow tracks whether the node's subscribers have been sent every message.
type messageFlow struct {
	// through is the epoch of a term that has ended and whose messages were all delivered here;
	// 0 while those of a term are still being delivered, or after some were lost.
	through  int64
	begun    bool          // the node has led or heard a primary before
	starting bool          // the stream's first record is yet to come
	hearing  chan struct{} // closed when the stream ends; nil: there is none
	backlog  *backlog
	replicas map[*Session]MessageRequest
	feeds    feeds
}

// MessageRequest is what a replica says when it asks for the stream.
type MessageRequest struct {
	Markers bool   // it understands them
	After   int64  // the epoch whose messages it has delivered completely; 0: none
	AckKey  string // its key, if it understands markAck
}

// TellMessages streams every message that is published here to c, until stop or the end of the
// term, which ends c. ack takes the replica's acknowledgements. The lock is not held.
func (e *Engine) TellMessages(c Client, r MessageRequest) (ack func(seq uint64), stop func()) {
	s := e.NewSession(0, Peer{}, c)
	e.Lock()
	defer e.lock.Unlock()
	if e.term == nil {
		c.End(ErrLost)
		return func(uint64) {}, func() {}
	}
	if e.messages.replicas == nil {
		e.messages.replicas = map[*Session]MessageRequest{}
	}
	e.messages.replicas[s] = r
	if r.Markers {
		e.startStream(s, r.After)
	}
	remove := func() {
		e.Lock()
		defer e.lock.Unlock()
		delete(e.messages.replicas, s)
	}
	if r.AckKey == "" {
		return func(uint64) {}, remove
	}
	request, generation := streamRecord(markAck, nil, nil), e.term.generation
	stream := e.Acks.Open(r.AckKey, e.term.executed, func(seq uint64) { c.Push(request, seq, generation) })
	return stream.Ack, func() { stream.Close(); remove() }
}

// WantsAck reports whether a replica must send its position once HearMessage has handled a record.
func WantsAck(record [][]byte) bool { return string(record[1]) == markAck }

// startStream sends markStart and, if the stream continues the epoch after, the backlog.
func (e *Engine) startStream(s *Session, after int64) {
	defer e.sendPushes()
	b := e.messages.backlog
	if !b.continues(after) {
		e.push(s, streamRecord(markStart, []byte("0"), nil))
		return
	}
	e.push(s, streamRecord(markStart, []byte("1"), nil))
	for _, m := range b.messages {
		if m.published { // a replica makes its own keyspace notifications
			e.push(s, streamRecord(strconv.Itoa(int(m.kind)), m.channel, m.text))
		}
	}
}

// streamRecord is a record without its entry, which package server puts before it.
func streamRecord(kind string, channel, text []byte) []byte {
	var w resp.Writer
	w.BulkString(kind)
	w.Bulk(channel)
	w.Bulk(text)
	return w.B
}

// relay streams a message to the replicas.
func (e *Engine) relay(kind pubsub.Kind, channel, message []byte) {
	if len(e.messages.replicas) == 0 || e.term == nil {
		return
	}
	record := streamRecord(strconv.Itoa(int(kind)), channel, message)
	for s := range e.messages.replicas {
		e.push(s, record)
	}
}

// beginMessages is called when a term begins.
func (e *Engine) beginMessages() {
	e.joinFlow(e.messages.through == e.previousEpoch)
	e.closeDetached()
	e.openBacklog()
}

// endMessages ends the streams of a term that is over.
func (e *Engine) endMessages(t *term) {
	end := streamRecord(markEnd, strconv.AppendInt(nil, t.epoch, 10), nil)
	for s, r := range e.messages.replicas {
		if r.Markers {
			s.client.Push(end, t.executed, t.generation)
		}
		s.client.End(ErrLost)
	}
	clear(e.messages.replicas)
	e.messages.backlog, e.messages.through = nil, t.epoch
	e.messages.feeds.backlog = nil // it may depend on writes that were not committed
}

// joinFlow starts to deliver the messages of a term, which continue the earlier ones or not.
func (e *Engine) joinFlow(continuous bool) {
	if e.messages.begun && !continuous {
		e.closeSubscribers()
	}
	e.messages.begun, e.messages.through = true, 0
}

// closeSubscribers closes all subscribers, so that they know that they may have missed messages.
func (e *Engine) closeSubscribers() {
	if e.listeners.Len() == 0 {
		return
	}
	for s := range e.clients {
		if s.subscribed.Load() {
			s.end(errMissedMessages)
		}
	}
}

// BeginHearing is called before a replica asks for a stream, and done when that has ended. One
// goroutine at a time may hear. The lock is not held.
func (e *Engine) BeginHearing() (r MessageRequest, done func()) {
	e.lock.Lock()
	defer e.lock.Unlock()
	ended := make(chan struct{})
	e.messages.starting, e.messages.hearing = true, ended
	return MessageRequest{Markers: true, After: e.messages.through}, func() { close(ended) }
}

// AwaitLastMessages gives the previous primary's stream at most d to end, before this node takes
// over and would have to close its subscribers. The lock is not held.
func (e *Engine) AwaitLastMessages(d time.Duration) {
	e.lock.Lock()
	ended, listeners := e.messages.hearing, e.listeners.Len()
	e.lock.Unlock()
	if ended == nil || listeners == 0 {
		return
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ended:
	case <-timer.C:
	}
}

// HearMessage handles a record of the stream: its entry, kind, channel and text. It waits until that
// entry is applied, or fails with ctx. The lock is not held.
func (e *Engine) HearMessage(ctx context.Context, told [][]byte) error {
	if len(told) != 4 || len(told[1]) != 1 {
		return fmt.Errorf("%d words are no message", len(told))
	}
	mark, kind := string(told[1]), pubsub.Kind(told[1][0]-'0')
	seq, err := strconv.ParseUint(string(told[0]), 10, 64)
	if err != nil || kind != pubsub.Channel && kind != pubsub.Shard && mark != markStart && mark != markEnd && mark != markAck {
		return fmt.Errorf("a message of kind %q after entry %q", told[1], told[0])
	}
	if err := e.awaitApplied(ctx, seq); err != nil || mark == markAck {
		return err
	}
	e.Lock()
	defer e.lock.Unlock()
	if e.term != nil {
		return ErrLastMessage
	}
	if take(&e.messages.starting) {
		e.joinFlow(mark == markStart && string(told[2]) == "1") // an older primary sends no markers
	}
	switch mark {
	case markStart:
	case markEnd:
		e.messages.through, err = strconv.ParseInt(string(told[2]), 10, 64)
		return errors.Join(ErrLastMessage, err)
	default:
		e.deliver(&e.listeners, kind, told[2], told[3])
		e.sendPushes()
	}
	return nil
}

// awaited is an entry that somebody waits for.
type awaited struct {
	seq     uint64
	applied chan struct{}
}

// awaitApplied waits until a replica has applied an entry. One goroutine at a time may.
func (e *Engine) awaitApplied(ctx context.Context, seq uint64) error {
	if e.AppliedSeq() >= seq {
		return nil
	}
	e.Lock()
	a := &awaited{seq, make(chan struct{})}
	e.awaited = a
	e.noteApplied()
	e.lock.Unlock()
	select {
	case <-a.applied:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// noteApplied wakes who waits for what has been applied.
func (e *Engine) noteApplied() {
	if a := e.awaited; a != nil && e.applied.Seq >= a.seq {
		close(a.applied)
		e.awaited = nil
	}
}
