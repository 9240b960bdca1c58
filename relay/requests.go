package relay

import (
	"errors"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// frameBuffers are shared, so that a connection has none between requests.
var frameBuffers = sync.Pool{New: func() any { return new([]byte) }}

// startReading starts the goroutine that reads the client, unless there is one.
func (s *resumable) startReading() {
	if s.reading != nil {
		return
	}
	done := make(chan struct{})
	s.reading, s.pacer.interrupt = done, make(chan struct{})
	go func() {
		defer close(done)
		s.readRequests()
	}()
}

// stopReading ends that goroutine, once it has sent all that it has read.
func (s *resumable) stopReading() error {
	if err := s.client.SetReadDeadline(longPast); err != nil {
		return err
	}
	s.awaitReader()
	return s.client.SetReadDeadline(time.Time{})
}

// awaitReader waits for that goroutine, whose reads must fail.
func (s *resumable) awaitReader() {
	close(s.pacer.interrupt)
	<-s.reading
	s.reading = nil
}

// readRequests forwards the client's input until it ends, or until stopReading. It ignores write errors: the ledger
// has the bytes, and the link's reader notices the failure.
func (s *resumable) readRequests() {
	var l *leg
	var unwritten, early []byte
	var queued *claim
	sink := func(b []byte) bool {
		if queued = s.admit(b); queued != nil {
			early = iobuf.Append(nil, b)
			return false
		}
		l, unwritten = s.send(b)
		return l == nil && !s.pacer.due
	}
	flush := func() {
		if queued != nil {
			s.awaitTurn(queued)
			l, unwritten = s.send(early)
			iobuf.Put(early)
		}
		if l != nil {
			<-l.resent
			_ = l.out.write(unwritten)
			iobuf.Put(unwritten)
		}
		l, unwritten, queued, early = nil, nil, nil, nil
		s.awaitConfirmations()
	}
	for part := range slices.Chunk(s.c.Early, loopBuffer) {
		sink(part)
		flush()
	}
	for s.c.Early = nil; !s.c.done; flush() {
		err := s.client.read(sink)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}
		s.c.done = err != nil
	}
	s.finish()
}

// send records requests, and writes them to the open link as far as that does not block. If it returns a link, the
// caller must write unwritten to that, even if it is empty.
func (s *resumable) send(b []byte) (l *leg, unwritten []byte) {
	s.v.says()
	s.mu.Lock()
	if !s.ledger.Pending() {
		s.waiting = time.Now()
	}
	if l = s.open; l == nil || s.withhold(l, b) {
		l = nil
		s.ledger.Withhold(b)
	} else {
		s.ledger.Request(b)
	}
	s.r.cfg.Resumptions.charge(&s.ledger, &s.share)
	s.pacer.due = s.mustPause()
	acked := s.ledger.Confirmed().Out
	s.mu.Unlock()
	if l == nil {
		return nil, nil
	}
	frames := frameBuffers.Get().(*[]byte)
	defer frameBuffers.Put(frames)
	*frames = channel.AppendRequests((*frames)[:0], acked, b)
	if !l.flushed() {
		return l, iobuf.Append(nil, *frames)
	}
	unwritten, done := l.out.offer(*frames)
	if done {
		return nil, nil
	}
	return l, unwritten
}

// finish handles the end of the client's input. Only a link that is open may still answer it.
func (s *resumable) finish() {
	s.mu.Lock()
	s.releaseLocked()
	s.ledger.Finish()
	l := s.open
	s.mu.Unlock()
	if l == nil {
		s.abandon()
		return
	}
	<-l.resent
	if l.out.end(channel.AppendFinish(nil)) == nil {
		_ = l.up.CloseWrite()
	}
}
