package relay

import (
	"time"

	"github.com/redoubtdb/redoubt/node/internal/forward/channel"
	"github.com/redoubtdb/redoubt/node/internal/forward/resume"
)

// readReplies handles a link's frames until the client has moved or must be closed. An error means that the link has
// broken. The client then has every reply that the ledger has seen.
func (s *resumable) readReplies(l *leg) error {
	var unwritten []byte
	stopped := false
	mustStop := func() bool { return l.state != nil && !stopped }
	sink := func(b []byte) bool {
		if len(l.partial) > 0 {
			joined := frameBuffers.Get().(*[]byte)
			defer frameBuffers.Put(joined)
			b = l.join(joined, b)
		}
		if replies := s.receive(l, b); len(replies) > 0 {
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
			if _, err := s.client.Write(unwritten); err != nil {
				l.closing, l.moved = resume.Ended, false
				return nil
			}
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

// join returns the partial frame followed by b, in buf. While that frame is incomplete, it keeps b and returns nothing.
func (l *leg) join(buf *[]byte, b []byte) []byte {
	if channel.Missing(l.partial) > len(b) {
		l.partial = append(l.partial, b...)
		return nil
	}
	*buf = append(append((*buf)[:0], l.partial...), b...)
	return *buf
}

// receive handles the complete frames at the start of b, keeps the rest, and returns their replies for the client. It
// overwrites b.
func (s *resumable) receive(l *leg, b []byte) (replies []byte) {
	if len(b) == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for replies = b[:0]; l.closing == ""; {
		f, n, err := channel.ParseFrame(b)
		if err != nil {
			l.closing = resume.Protocol
		}
		if n == 0 {
			break
		}
		var fresh []byte
		fresh, l.closing = s.handle(l, f)
		replies, b = append(replies, fresh...), b[n:]
	}
	if l.partial = append(l.partial[:0], b...); len(b) == 0 {
		l.partial = nil
	}
	s.charged = s.r.cfg.Resumptions.charge(&s.ledger, s.charged)
	return replies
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
	if why == "" && !s.ledger.Open() {
		why = s.begin(l)
	}
	return fresh, why
}
