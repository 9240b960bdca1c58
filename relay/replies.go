package relay

import (
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/resume"
)

// readReplies handles a link's frames until the client has moved or must be closed. An error means that the link has
// broken. The client then has every reply that the ledger has seen.
func (s *resumable) readReplies(l *leg) error {
	var unwritten []byte
	stopped := false
	mustStop := func() bool { return l.state != nil && !stopped }
	sink := func(b []byte) bool {
		replies := s.receive(l, b)
		defer iobuf.Put(replies)
		if len(replies) > 0 {
			if unwritten = s.client.offer(replies); len(unwritten) == 0 {
				s.v.hears()
			}
		}
		return len(unwritten) == 0 && l.closing == "" && !mustStop()
	}
	for l.closing == "" {
		if err := l.port.read(sink); err != nil {
			return err
		}
		if len(unwritten) > 0 {
			s.pacer.writes.Add(1)
			_, err := s.client.Write(unwritten)
			s.pacer.writes.Add(1)
			if err != nil {
				l.closing, l.moved = resume.Ended, false
				return nil
			}
			iobuf.Put(unwritten)
			unwritten = nil
			s.v.hears()
		}
		if mustStop() {
			if err := s.stopSending(l); err != nil {
				l.closing, l.moved = "", false
				return err
			}
			stopped = true
		}
	}
	return nil
}

// receive handles the frames that b completes, and keeps the rest. It returns their replies in a buffer from iobuf.
func (s *resumable) receive(l *leg, b []byte) (replies []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	replies = iobuf.Get(len(l.partial) + len(b))
	for len(l.partial) > 0 && len(b) > 0 && l.closing == "" {
		n := min(channel.Missing(l.partial), len(b))
		l.partial, b = iobuf.Append(l.partial, b[:n]), b[n:]
		var rest []byte
		if replies, rest = s.handleAll(l, replies, l.partial); len(rest) == 0 {
			iobuf.Put(l.partial)
			l.partial = nil
		}
	}
	replies, b = s.handleAll(l, replies, b)
	l.partial = iobuf.Append(l.partial, b)
	s.r.cfg.Resumptions.charge(&s.ledger, &s.share)
	return replies
}

// handleAll handles the complete frames at the start of b, and appends their replies. s.mu is held.
func (s *resumable) handleAll(l *leg, replies, b []byte) (_, rest []byte) {
	for l.closing == "" {
		// Frames are joined, so that the ledger does not copy replies whose confirmation has already arrived.
		joined, f, n, err := channel.JoinFrames(replies, b)
		if err != nil {
			l.closing = resume.Protocol
		}
		if n == 0 {
			break
		}
		var fresh []byte
		fresh, l.closing = s.handle(l, f)
		l.lastKind = f.Kind
		b = b[n:]
		if f.HasReplies() && len(fresh) == len(f.Content) {
			replies = joined
		} else { // the client has got some of them from an earlier link
			replies = append(replies, fresh...)
		}
	}
	return replies, b
}

// handle returns what a frame has for the client, and why the link ends with it. s.mu is held.
func (s *resumable) handle(l *leg, f channel.Frame) ([]byte, resume.Reason) {
	switch f.Kind {
	case channel.Replies:
		return s.ledger.Replies(f.Content)
	case channel.Confirm:
		return s.confirm(l, f)
	case channel.Token:
		s.ledger.Token(f.Content)
	case channel.Pin:
		s.ledger.Pin(f.Reason())
	case channel.Moved:
		l.to.moving.Store(true)
		l.state = append([]byte{}, f.Content...)
	case channel.Rest:
		l.rest = append(l.rest, f.Content...)
	case channel.End:
		l.moved = l.state != nil && f.Reason() == resume.Ended
		return nil, f.Reason()
	}
	return nil, ""
}

func (s *resumable) confirm(l *leg, f channel.Frame) ([]byte, resume.Reason) {
	advances := f.In > s.ledger.Confirmed().In
	fresh, why := s.ledger.Confirm(f.In, f.Content)
	if advances && s.ledger.Pending() {
		s.waiting = time.Now()
	}
	if advances {
		s.pacer.noteConfirmation()
	}
	if why == "" && !s.ledger.Open() {
		return fresh, s.begin(l)
	}
	if why == "" && !advances && len(f.Content) == 0 && l.lastKind == channel.Confirm {
		s.acknowledge(l)
	}
	return fresh, why
}

// acknowledge tells the node that it may free the replies that it stores. An idle client sends no request that would
// say so. s.mu is held.
func (s *resumable) acknowledge(l *leg) {
	if l.acking {
		return
	}
	l.acking = true
	l.acks.Go(func() {
		for out, due := s.nextAck(l); due; out, due = s.nextAck(l) {
			_ = l.out.write(channel.AppendAck(nil, out)) // the link's reader notices an error too
		}
	})
}

func (s *resumable) nextAck(l *leg) (out uint64, due bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	out = s.ledger.Confirmed().Out
	l.acking = out > l.acked
	l.acked = out
	return out, l.acking
}
