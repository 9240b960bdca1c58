package mux

import (
	"net"
	"sync"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/internal/net/poller"
	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
)

const (
	// loopRead is how much a loop reads from a link in one turn.
	loopRead = 256 << 10
	// blockingRead is one TLS record.
	blockingRead = 16 << 10
)

var readBuffers = sync.Pool{New: func() any { return new([loopRead]byte) }}

// send queues a frame, and has it written. l.mu is held.
func (l *Link) send(f frame) {
	if l.enqueue(f); l.err == nil && !l.queue.due {
		if l.queue.due = true; l.writing == nil {
			l.schedule()
		}
	}
}

func (l *Link) enqueue(f frame) {
	if l.err == nil && !l.queue.add(f, len(l.streams)) {
		l.end(errOverflow)
	}
}

// schedule has the queue written.
func (l *Link) schedule() {
	if l.loop != nil {
		l.loop.socket.Poller().Do(l.loop.flush)
	} else {
		l.wakeWriter()
	}
}

func (l *Link) wakeWriter() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// beginWrite returns the bytes that the caller must write before it calls endWrite, or nil.
func (l *Link) beginWrite(mayBlock bool) (b []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.writing == nil && l.queue.len() > 0 {
		l.writing = l.queue.take()
		return *l.writing
	}
	if mayBlock {
		b, l.rest = l.rest, nil
	}
	return b
}

func (l *Link) endWrite(unwritten []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(unwritten) > 0 {
		l.rest = unwritten
		l.wakeWriter()
		return
	}
	recycle(l.writing)
	if l.writing = nil; l.queue.len() > 0 {
		l.schedule()
	}
}

// writeBatches does the writes that may block. An error does not end the link, which may have input left. The reader
// meets the error after that, or the peer misses the heartbeat.
func (l *Link) writeBatches() {
	for {
		select {
		case <-l.wake:
		case <-l.done:
			return
		}
		if b := l.beginWrite(true); b != nil {
			if _, err := l.nc.Write(b); err != nil {
				return
			}
			l.endWrite(nil)
		}
	}
}

// readFrames reads a link that has no loop.
func (l *Link) readFrames() {
	for b := make([]byte, blockingRead); ; {
		if n, err := l.nc.Read(b); !l.receive(b[:n], err) {
			return
		}
	}
}

// loop is a link's I/O on an event loop.
type loop struct {
	link     *Link
	tls      *tlsconn.Conn // nil: the link is not encrypted
	io       nonblocking   // tls, or else socket
	socket   *poller.Conn
	flush    poller.Task // write, allocated once
	counting atomic.Bool // the task of countSilence has yet to run
}

type nonblocking interface {
	ReadNow(b []byte) (int, error)
	WriteNow(b []byte) (int, error)
}

// rebindable is a tlsconn.Conn, or a connection that passes its bytes to its socket unchanged.
type rebindable interface {
	Socket() net.Conn
	Rebind(net.Conn)
}

// newLoop moves a link's socket to p. It returns nil if that is not possible.
func newLoop(l *Link, p *poller.Poller) *loop {
	t, ok := l.nc.(rebindable)
	if !ok || p == nil {
		return nil
	}
	nc, ok := t.Socket().(poller.Watchable)
	if !ok {
		return nil
	}
	o := &loop{link: l}
	socket, err := p.Watch(nc, poller.Task(o.read))
	if err != nil {
		return nil
	}
	o.socket, o.io, o.flush = socket, socket, o.write
	if o.tls, ok = l.nc.(*tlsconn.Conn); ok {
		o.io = o.tls
	}
	t.Rebind(socket)
	return o
}

func (o *loop) read() {
	b := readBuffers.Get().(*[loopRead]byte)
	defer readBuffers.Put(b)
	switch n, err := o.io.ReadNow(b[:]); {
	case err != poller.ErrNothing && !o.link.receive(b[:n], err):
	case o.tls != nil && o.tls.Buffered():
		o.socket.Post() // the socket will not report what TLS has already read
	default:
		o.socket.Park()
	}
}

func (o *loop) write() {
	if b := o.link.beginWrite(false); b != nil {
		n, _ := o.io.WriteNow(b) // an error recurs when the rest is written
		o.link.endWrite(b[n:])
	}
}

// countSilence adds a period of silence. A stall of the loop, which reads nothing meanwhile, counts as only one.
func (o *loop) countSilence() {
	if !o.counting.Swap(true) {
		o.socket.Poller().Do(func() {
			o.link.addSilence()
			o.counting.Store(false)
		})
	}
}
