package mux

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/poller"
	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
)

const (
	heartbeatEvery = time.Second
	// After so many periods without input, a link gets no new streams, and ends.
	suspectAfter = 4
	deadAfter    = 15
	// goodbyeWithin is how long a link that is closed waits for the peer to read the rest.
	goodbyeWithin = 500 * time.Millisecond
)

// ErrSilent ends a link with streams whose peer has stopped sending heartbeats.
var ErrSilent = errors.New("mux: no heartbeat from the peer")

var (
	errClosed   = errors.New("mux: the link was closed")
	errOverflow = errors.New("mux: the peer does not read")
)

// Link is one end of a multiplexed connection.
type Link struct {
	nc      net.Conn
	accept  func(*Stream)
	loop    *loop         // nil: goroutines do all I/O
	decoder decoder       // the reader's
	silence atomic.Int32  // heartbeat periods since the last input
	wake    chan struct{} // for the writing goroutine; capacity 1
	silent  chan struct{} // for AwaitSilence; capacity 1
	done    chan struct{} // closed when err is set

	mu      sync.Mutex
	streams map[uint32]*socket
	lastID  uint32
	queue   queue
	prober  prober
	sharing sharing
	writing *[]byte // the batch that is being written
	rest    []byte  // what the loop has left of it to the writing goroutine
	err     error
}

// New takes over nc. Run must follow. p may be nil, and is only used for a rebindable connection. accept is nil for the
// dialer. It is called with each new stream, and must not block; a first write of up to 4 KiB does not.
func New(nc net.Conn, p *poller.Poller, accept func(*Stream)) *Link {
	l := &Link{nc: nc, accept: accept, streams: map[uint32]*socket{}, wake: make(chan struct{}, 1), done: make(chan struct{})}
	l.silent = make(chan struct{}, 1)
	l.queue.size = queueSize
	if socket := unixSocket(nc); socket != nil {
		l.queue.size = localQueueSize
		_ = socket.SetWriteBuffer(localQueueSize) // with a smaller buffer, a batch only takes more writes
	}
	l.loop = newLoop(l, p)
	return l
}

// unixSocket returns the socket of a link within this machine, and nil for any other.
func unixSocket(nc net.Conn) *net.UnixConn {
	r, ok := nc.(rebindable)
	if !ok {
		return nil
	}
	socket, _ := r.Socket().(*net.UnixConn)
	return socket
}

// Run serves the link until it fails or ctx ends, closes it, and returns why. The poller's loop must run until then.
func (l *Link) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer l.closeSocket()
	wg.Go(l.writeBatches)
	if l.loop != nil {
		l.loop.socket.Post()
	} else {
		wg.Go(l.readFrames)
	}
	ticker := time.NewTicker(heartbeatEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			l.heartbeat()
		case <-ctx.Done():
			l.goodbye()
			return l.err
		case <-l.done:
			return l.err
		}
	}
}

// closeSocket also discards what a dialer has not sent to a silent peer. The kernel would deliver those requests when the
// network fault ends, and they could then overwrite what their clients have written since, on another path.
func (l *Link) closeSocket() {
	defer l.nc.Close()
	t, overTLS := l.nc.(*tlsconn.Conn)
	if !overTLS || l.accept != nil || l.silence.Load() <= 1 {
		return
	}
	if socket, ok := t.Socket().(interface{ SetLinger(int) error }); ok {
		_ = socket.SetLinger(0) // it fails if the socket is closed
	}
}

// Usable reports whether new streams should use this link.
func (l *Link) Usable() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err == nil && l.lastID < math.MaxUint32/2 && l.silence.Load() < suspectAfter
}

// Silent reports whether an open link with streams has missed several heartbeats.
func (l *Link) Silent() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err == nil && len(l.streams) > 0 && l.silence.Load() >= suspectAfter
}

// AwaitSilence waits until the link may be Silent. It returns false when the link has ended.
func (l *Link) AwaitSilence() bool {
	select {
	case <-l.silent:
		return true
	case <-l.done:
		return false
	}
}

func (l *Link) addSilence() {
	if l.silence.Add(1) >= suspectAfter {
		select {
		case l.silent <- struct{}{}:
		default:
		}
	}
}

// Abort ends the link without waiting for the peer.
func (l *Link) Abort() { l.fail(errClosed) }

// Open returns a new stream, without waiting for the peer.
func (l *Link) Open() (*Stream, error) { return l.open(false) }

// OpenToWrite is Open for a caller that writes at once. The peer is woken only once, for both.
func (l *Link) OpenToWrite() (*Stream, error) { return l.open(true) }

func (l *Link) open(withNextFrame bool) (*Stream, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return nil, l.err
	}
	s := l.add(l.lastID + 1)
	if f := (frame{kind: kindOpen, stream: l.lastID}); withNextFrame {
		l.enqueue(f)
	} else {
		l.send(f)
	}
	return s, nil
}

// add registers a stream. l.mu is held.
func (l *Link) add(id uint32) *Stream {
	var p *poller.Poller
	if l.loop != nil {
		p = l.loop.socket.Poller()
	}
	s := &Stream{state: socket{link: l, id: id, credit: minWindow, window: window{size: minWindow}}}
	s.Conn = poller.Virtual(p, &s.state, l.nc.LocalAddr(), l.nc.RemoteAddr())
	s.state.conn = s.Conn
	l.streams[id], l.lastID = &s.state, id
	return s
}

func (l *Link) heartbeat() {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch dead, used := l.silence.Load() >= deadAfter, len(l.streams) > 0; {
	case dead && used:
		l.end(ErrSilent)
	case dead:
		l.end(errClosed)
	case used:
		l.send(frame{kind: kindHeartbeat})
		l.wakeWriter() // the loop may be stalled
	}
	if l.prober.keepAlive {
		l.probe()
	}
	if l.loop != nil {
		l.loop.countSilence()
	} else {
		l.addSilence()
	}
}

// goodbye lets the peer close first. Closing a socket with unread input would discard what it has yet to send.
func (l *Link) goodbye() {
	l.mu.Lock()
	l.send(frame{kind: kindGoodbye})
	l.mu.Unlock()
	select {
	case <-l.done:
	case <-time.After(goodbyeWithin):
		l.fail(errClosed)
	}
}

func (l *Link) fail(why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.end(why)
}

// end is fail with l.mu held.
func (l *Link) end(why error) {
	if l.err != nil {
		return
	}
	l.err = why
	broken := errors.New("mux: the link has ended: " + why.Error()) // not wrapped: the link's io.EOF is not a stream's
	for _, s := range l.streams {
		s.end(broken)
	}
	close(l.done)
}

// receive handles the result of a read, and reports whether the link continues.
func (l *Link) receive(b []byte, err error) bool {
	if len(b) > 0 {
		l.silence.Store(0)
		err = errors.Join(l.decoder.decode(b, l.handle), err)
	}
	if err != nil {
		l.fail(err)
	}
	return err == nil
}

func (l *Link) handle(f frame) error {
	opened, err := l.apply(f)
	if opened != nil {
		l.accept(opened)
	}
	return err
}

func (l *Link) apply(f frame) (opened *Stream, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.prober.noteInput()
	switch s := l.streams[f.stream]; {
	case l.err != nil || f.kind == kindGoodbye:
		return nil, errClosed
	case f.kind == kindOpen && l.accept != nil && f.stream > l.lastID:
		return l.add(f.stream), nil
	case f.kind == kindOpen || f.stream > l.lastID:
		return nil, fmt.Errorf("%w: a frame of kind %d for stream %d", errProtocol, f.kind, f.stream)
	case f.kind == kindHeartbeat && f.stream > 0:
		l.receiveProbe(f)
	case s != nil:
		return nil, s.receive(f)
	}
	return nil, nil
}
