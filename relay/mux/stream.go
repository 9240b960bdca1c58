package mux

import (
	"bytes"
	"cmp"
	"fmt"
	"net"
	"syscall"

	"github.com/redoubtdb/redoubt/internal/net/poller"
)

// StreamMemory is the size of an idle stream's structures, without its poller.Conn.
const StreamMemory = 256

// shortLine bounds LineLength.
const shortLine = 1 << 10

// errClosedByPeer is what a socket would return for a write.
var errClosedByPeer = fmt.Errorf("mux: the peer has closed the stream: %w", syscall.EPIPE)

// Stream is one connection on a link. One goroutine at a time may read, and one may write. It must be closed, also
// after its link has ended.
type Stream struct {
	*poller.Conn
	state socket
}

// Carrier returns the link's connection, which identifies the peer.
func (s *Stream) Carrier() net.Conn { return s.state.link.nc }

// Heard reports whether the peer's last heartbeat has arrived.
func (s *Stream) Heard() bool { return s.state.link.silence.Load() <= 1 }

// LineLength returns the length of the next line with its line feed, if that is short and has arrived, and otherwise 0.
func (s *Stream) LineLength() int {
	s.state.link.mu.Lock()
	defer s.state.link.mu.Unlock()
	b := s.state.input.unread()
	return bytes.IndexByte(b[:min(len(b), shortLine)], '\n') + 1
}

// Write implements net.Conn. After an error, including a timeout, all further writes and CloseWrite fail. So the peer
// never takes a truncated stream for a complete one.
func (s *Stream) Write(b []byte) (int, error) {
	n, err := s.Conn.Write(b)
	if err != nil {
		s.state.link.mu.Lock()
		defer s.state.link.mu.Unlock()
		s.state.writeErr = err
	}
	return n, err
}

// socket is the state of a stream, and implements poller.Socket. The link's lock guards it.
type socket struct {
	link *Link
	conn *poller.Conn
	id   uint32

	input    input
	window   window
	complete bool  // the peer has called CloseWrite
	ended    error // why the stream is no longer on the link

	credit   int
	share    share
	finished bool // by CloseWrite
	writeErr error
}

// ReadNow implements poller.Socket. Like the system call, it returns neither bytes nor an error at the end of the input.
func (s *socket) ReadNow(b []byte) (int, error) {
	s.link.mu.Lock()
	defer s.link.mu.Unlock()
	switch {
	case len(s.input.unread()) > 0:
	case s.complete:
		return 0, nil
	default:
		return 0, cmp.Or(s.ended, poller.ErrNothing)
	}
	n := s.input.take(b)
	if !s.window.consume(n) {
		return n, nil
	}
	if credit := s.window.renew(s.link.windowSpan()); credit > 0 && s.ended == nil {
		s.link.send(frame{kind: kindCredit, stream: s.id, size: credit})
	}
	return n, nil
}

// WriteNow implements poller.Socket.
func (s *socket) WriteNow(b []byte) (int, error) {
	s.link.mu.Lock()
	defer s.link.mu.Unlock()
	switch {
	case s.writeErr != nil:
		return 0, s.writeErr
	case s.finished:
		return 0, syscall.EPIPE
	}
	n := s.link.queue.admit(s, min(len(b), s.credit))
	if n > 0 {
		s.credit -= n
		s.link.send(frame{kind: kindData, stream: s.id, size: n, data: b[:n]})
	}
	return n, nil
}

// CloseWrite implements poller.Socket. It may be repeated.
func (s *socket) CloseWrite() error {
	s.link.mu.Lock()
	defer s.link.mu.Unlock()
	if s.finished {
		return nil
	}
	if s.writeErr == nil {
		s.finished = true
		s.link.send(frame{kind: kindFinish, stream: s.id})
	}
	return s.writeErr
}

// Close implements poller.Socket. What was written is still delivered.
func (s *socket) Close() {
	s.link.mu.Lock()
	defer s.link.mu.Unlock()
	if s.ended == nil {
		s.end(net.ErrClosed)
		s.link.send(frame{kind: kindClose, stream: s.id})
	}
	s.input.reset()
	s.window.resize(minWindow)
}

// end takes the stream off its link.
func (s *socket) end(why error) {
	delete(s.link.streams, s.id)
	s.ended, s.writeErr = why, why
	s.conn.Notify(true, true, true)
}

// receive handles a frame of this stream.
func (s *socket) receive(f frame) error {
	switch f.kind {
	case kindData:
		used := s.window.read + len(s.input.unread()) + f.size
		if s.complete || used > s.window.size {
			return fmt.Errorf("%w: data without credit", errProtocol)
		}
		s.input.add(f.data)
		s.link.sharing.note(s.id)
		s.conn.Notify(true, false, false)
	case kindCredit:
		if s.credit += f.size; s.credit > maxWindow {
			return fmt.Errorf("%w: too much credit", errProtocol)
		}
		s.conn.Notify(false, true, false)
	case kindFinish:
		s.complete = true
		s.conn.Notify(true, false, true)
	case kindClose:
		s.end(errClosedByPeer)
	}
	return nil
}
