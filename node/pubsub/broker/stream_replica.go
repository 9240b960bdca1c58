package broker

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/node/pubsub"
)

const (
	// firstStreamWithin is how long subscriptions on a new replica wait for the primary's stream, and
	// firstStreamEvery how often they check.
	firstStreamWithin = 2 * time.Second
	firstStreamEvery  = 5 * time.Millisecond
)

// BeginReceiving is called before a replica asks for a stream, and done when that has ended. One
// goroutine at a time may receive. The lock is not held.
func (s *Stream) BeginReceiving() (req StreamRequest, done func()) {
	s.env.Lock.Lock()
	defer s.env.Lock.Unlock()
	ended := make(chan struct{})
	s.starting, s.ended = true, ended
	return StreamRequest{Markers: true, After: s.through}, func() { close(ended) }
}

// Receive handles a record of the stream: its entry, kind, channel and text. It waits until that
// entry is applied, or fails with ctx. The lock is not held.
func (s *Stream) Receive(ctx context.Context, record [][]byte) error {
	if len(record) != 4 || len(record[1]) != 1 {
		return fmt.Errorf("%d words are no message", len(record))
	}
	mark, kind := string(record[1]), pubsub.Kind(record[1][0]-'0')
	seq, err := strconv.ParseUint(string(record[0]), 10, 64)
	if err != nil || kind != pubsub.Channel && kind != pubsub.Shard && mark != markStart && mark != markEnd && mark != markAck {
		return fmt.Errorf("a message of kind %q after entry %q", record[1], record[0])
	}
	if err := s.awaitApplied(ctx, seq); err != nil || mark == markAck {
		return err
	}
	s.env.lockBetweenUnits()
	defer s.env.Lock.Unlock()
	if s.env.Primary() {
		return ErrLastMessage
	}
	if s.starting {
		s.starting = false
		s.join(mark == markStart && string(record[2]) == "1") // an older primary sends no markers
	}
	switch mark {
	case markStart:
	case markEnd:
		s.through, err = strconv.ParseInt(string(record[2]), 10, 64)
		return errors.Join(ErrLastMessage, err)
	default:
		s.local.deliver(message{kind: kind, channel: record[2], text: record[3]})
		s.env.SendPushes()
	}
	return nil
}

// FeedFirst returns the number up to which the primary's feed must be delivered before the stream that begins with a
// record, or 0. Until its term began, the primary sent its messages by that feed.
func FeedFirst(record [][]byte) uint64 {
	if len(record) != 4 || string(record[1]) != markStart {
		return 0
	}
	number, _ := strconv.ParseUint(string(record[3]), 10, 64) // an older primary sends none
	return number
}

// WantsAck reports whether a replica must send its position once Stream.Receive has handled a record.
func WantsAck(record [][]byte) bool { return string(record[1]) == markAck }

// AwaitEnd gives the previous primary's stream at most d to end, before this node takes
// over and would have to close its subscribers. The lock is not held.
func (s *Stream) AwaitEnd(d time.Duration) {
	s.env.Lock.Lock()
	ended, unused := s.ended, s.local.Empty()
	s.env.Lock.Unlock()
	if ended == nil || unused {
		return
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ended:
	case <-timer.C:
	}
}

// awaitsFirst reports whether subscriptions still wait for the node's first stream, and when to ask again.
func (s *Stream) awaitsFirst() (retry time.Time, wait bool) {
	if s.begun {
		return time.Time{}, false
	}
	now := time.Now()
	if s.firstUntil.IsZero() {
		s.firstUntil = now.Add(firstStreamWithin)
	}
	return now.Add(firstStreamEvery), !now.After(s.firstUntil)
}

// awaitedEntry is the entry that Receive waits for.
type awaitedEntry struct {
	seq     uint64
	applied chan struct{}
}

// awaitApplied waits until an entry is applied. The lock is not held.
func (s *Stream) awaitApplied(ctx context.Context, seq uint64) error {
	if s.env.Applied() >= seq {
		return nil
	}
	s.env.lockBetweenUnits()
	a := &awaitedEntry{seq, make(chan struct{})}
	s.awaited = a
	s.Applied(s.env.Applied())
	s.env.Lock.Unlock()
	select {
	case <-a.applied:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Applied is called when the node has applied the log up to seq.
func (s *Stream) Applied(seq uint64) {
	if a := s.awaited; a != nil && seq >= a.seq {
		close(a.applied)
		s.awaited = nil
	}
}
