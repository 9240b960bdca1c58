package relay

import (
	"bytes"
	"errors"
	"net"
	"sync"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/internal/net/poller"
	"github.com/redoubtdb/redoubt/internal/net/quickack"
	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/mux"
)

// Waking a goroutine for each request and each reply costs more than copying them. So each of a conversation's two
// goroutines lends its connection to an event loop, and sleeps. The loop copies what it can without blocking. At
// anything else (a short write, a partial head, a frame without replies, an error, a deadline) it returns the
// connection to the goroutine, which handles it as it would without a loop.

const (
	// processorsPerLoop is half of the server's ratio, because a forwarded request takes twice the system calls.
	processorsPerLoop = 4
	// loopBuffer is how much a loop reads from a socket at a time, and streamBuffer from a stream of a shared link. The
	// stream's window already bounds the memory for that.
	loopBuffer   = 64 << 10
	streamBuffer = 256 << 10
	// A loop writes its links whenever it has copied flushAfter bytes, so that the nodes work while it serves the other
	// clients. A short read counts as leastCopy, which is about what its system call costs.
	flushAfter = 128 << 10
	leastCopy  = 6 << 10
)

// loops are a relay's event loops. They start with the first client that is forwarded, which many relays never have.
type loops struct {
	lanes int // how many there can be
	turn  atomic.Uint32
	wg    sync.WaitGroup

	mu      sync.Mutex
	pollers []*poller.Poller
}

// nextLane returns the number of each loop in turn.
func (l *loops) nextLane() int { return int(l.turn.Add(1) % uint32(l.lanes)) }

// of returns the poller of a loop.
func (l *loops) of(lane int) (*poller.Poller, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.pollers) <= lane {
		p, err := poller.New()
		if err != nil {
			return nil, err
		}
		l.pollers = append(l.pollers, p)
		l.wg.Go(func() { runLoop(p) })
	}
	return l.pollers[lane], nil
}

// stop ends the loops, after all conversations.
func (l *loops) stop() (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.pollers {
		p.Close()
	}
	l.wg.Wait()
	for _, p := range l.pollers {
		err = errors.Join(err, p.Release())
	}
	l.pollers = nil
	return err
}

func runLoop(p *poller.Poller) {
	buf := make([]byte, streamBuffer)
	var ready []*poller.Conn
	for returned := false; ; clear(ready) {
		var err error
		if ready, err = p.Wait(ready[:0], returned); err != nil {
			return
		}
		returned = serveAll(p, ready, buf)
	}
}

// serveAll is one turn of a loop. It reports whether it has returned a connection to its goroutine.
func serveAll(p *poller.Poller, ready []*poller.Conn, buf []byte) (returned bool) {
	copied := 0
	for _, c := range ready {
		if copied >= flushAfter {
			p.RunTasks()
			copied = 0
		}
		n, lent := c.Owner().(*side).serve(buf)
		copied += max(n, leastCopy)
		returned = returned || !lent
	}
	return returned
}

// side is one of a conversation's two connections, watched by a loop.
type side struct {
	stream               // socket, or tls over it
	socket *poller.Conn  // its owner is the side
	tls    *tlsconn.Conn // nil: plain TCP
	shared bool          // it is a stream of a shared link

	sink     func(b []byte) (more bool) // see lend
	returned chan error
}

// stream is a connection with non-blocking methods.
type stream interface {
	net.Conn
	ReadNow(b []byte) (int, error)
	WriteNow(b []byte) (int, error)
}

// socketOf returns the TCP socket of a plain or TLS connection, or nil if it has none.
func socketOf(nc net.Conn) *net.TCPConn {
	if t, ok := nc.(*tlsconn.Conn); ok {
		nc = t.Socket()
	}
	tcp, _ := nc.(*net.TCPConn)
	return tcp
}

// watch moves a connection with a TCP socket to p. A stream stays on the loop of its link. After an error, nc is unchanged.
func watch(p *poller.Poller, nc net.Conn) (*side, error) {
	s := &side{returned: make(chan error, 1)}
	if st, ok := nc.(*mux.Stream); ok && st.Poller() != nil {
		st.Adopt(s)
		s.stream, s.socket, s.shared = st, st.Conn, true
		return s, nil
	}
	if socketOf(nc) == nil {
		return nil, errors.ErrUnsupported
	}
	var err error
	if s.socket, err = p.Watch(socketOf(nc), s); err != nil {
		return nil, err
	}
	s.stream = s.socket
	if t, ok := nc.(*tlsconn.Conn); ok {
		t.Rebind(s.socket)
		s.stream, s.tls = t, t
	}
	return s, nil
}

// unwatch returns the connection to package net, or closes it.
func (s *side) unwatch() (net.Conn, error) {
	nc, err := s.socket.TCP()
	switch {
	case err != nil:
		s.Close()
		return nil, err
	case s.tls == nil:
		return nc, nil
	}
	s.tls.Rebind(nc)
	return s.tls, nil
}

// lend has the loop pass all input to sink, until sink returns false or a read fails. sink must not block or keep b.
func (s *side) lend(sink func(b []byte) (more bool)) error {
	s.sink = sink
	s.park()
	return <-s.returned
}

func (s *side) park() {
	if s.tls != nil && s.tls.Buffered() {
		s.socket.Post() // the socket will not report what TLS has already read
	} else {
		s.socket.Park()
	}
}

// serve reads once on the loop. It returns the number of bytes, and whether the loop still has the connection.
func (s *side) serve(buf []byte) (n int, lent bool) {
	if !s.shared {
		buf = buf[:loopBuffer]
	}
	n, err := s.ReadNow(buf)
	if !s.shared {
		quickack.AfterRead(s.socket, n)
	}
	if err == poller.ErrNothing || err == nil && s.sink(buf[:n]) {
		s.park()
		return n, true
	}
	s.returned <- err
	return n, false
}

// link is a conversation on a loop.
type link struct {
	client, up *side
	v          *conversation
}

// link moves both connections of a conversation to a loop, and replaces c.Conn. It returns nil if that is not possible.
func (r *Relay) link(c *Client, v *conversation, up uplink) *link {
	p := r.pollerFor(c.Conn, c.lane)
	if p == nil {
		return nil
	}
	l := &link{v: v}
	var err error
	l.up, err = watch(p, up)
	if err == nil { // otherwise up stays with the loop, where blocking calls work too
		l.client, err = watch(p, c.Conn)
	}
	if err != nil {
		r.cfg.Logger.Debug("a client is forwarded without an event loop", "err", err)
		return nil
	}
	c.Conn = l.client.stream
	return l
}

// copyRequests has the loop copy from the client. It returns what the node did not accept at once, in a buffer from
// iobuf, or the read error. The loop ignores write errors, which recur when the caller writes the rest.
func (l *link) copyRequests() (unwritten []byte, err error) {
	err = l.client.lend(func(b []byte) bool {
		l.v.says()
		n, _ := l.up.WriteNow(b)
		if n < len(b) {
			unwritten = iobuf.Append(nil, b[n:])
		}
		return n == len(b)
	})
	return unwritten, err
}

// copyReplies has the loop copy replies to the client, starting between two frames. It returns when frames has the
// start of a frame that the loop cannot handle.
func (l *link) copyReplies(frames *channel.Frames) error {
	var unwritten, unread []byte
	var stream channel.ReplyStream
	sink := func(b []byte) bool {
		replies, rest := stream.Join(b)
		if len(replies) > 0 {
			if n, _ := l.client.WriteNow(replies); n < len(replies) {
				unwritten = iobuf.Append(nil, replies[n:])
			} else if !stream.InFrame() {
				l.v.hears()
			}
		}
		if len(rest) > 0 {
			unread = bytes.Clone(rest)
		}
		return unwritten == nil && unread == nil
	}
	for unread == nil {
		if err := l.up.lend(sink); err != nil {
			return err
		}
		if unwritten != nil {
			if _, err := l.client.Write(unwritten); err != nil {
				return err
			}
			iobuf.Put(unwritten)
			if unwritten = nil; !stream.InFrame() {
				l.v.hears()
			}
		}
	}
	frames.Unread(unread)
	return nil
}
