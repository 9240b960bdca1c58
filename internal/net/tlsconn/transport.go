package tlsconn

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// maxQueue bounds the queue. Only the answers to key updates can take it beyond one chunk and its overhead.
const maxQueue = 2 * WriteChunk

var errQueueFull = errors.New("tlsconn: the peer requests key updates and does not read")

type nonblockingReader interface {
	// ReadNow returns syscall.EAGAIN where Read would block. A short read has emptied the socket.
	ReadNow(b []byte) (int, error)
}

type nonblockingWriter interface {
	// WriteNow writes as much as the socket accepts without blocking.
	WriteNow(b []byte) (int, error)
}

// socket is a connection with its non-blocking methods, if it has them.
type socket struct {
	net.Conn
	reader nonblockingReader
	writer nonblockingWriter
}

// readMode says what the transport does when crypto/tls needs input.
type readMode uint8

const (
	readBlocking readMode = iota
	readOnce              // until the socket is empty
	readNothing           // it is empty, so a system call would be wasted
)

// transport is the net.Conn that crypto/tls uses.
type transport struct {
	socket    atomic.Pointer[socket] // Close and deadlines may race with Rebind
	handshake *handshake             // nil once it is over

	mode      readMode
	inputSize int // of crypto/tls's input buffer, which never shrinks

	queued atomic.Bool // queue is not nil
	mu     sync.Mutex
	queue  *[]byte // records to send; from queues
	sent   int     // bytes at its start that the socket has accepted
}

// queues are shared, so that a connection has none between writes.
var queues = sync.Pool{New: func() any { return new([]byte) }}

func (t *transport) Read(b []byte) (int, error) {
	s := t.socket.Load()
	t.inputSize = max(t.inputSize, len(b))
	switch {
	case t.handshake != nil:
		return t.handshake.read(s.Conn, b)
	case t.mode == readBlocking:
		return s.Read(b)
	case t.mode == readNothing:
		return 0, syscall.EAGAIN
	}
	n, err := s.reader.ReadNow(b)
	if n < len(b) {
		t.mode = readNothing
	}
	return n, err
}

// Write queues a record, except during the handshake.
func (t *transport) Write(record []byte) (int, error) {
	if t.handshake != nil {
		return t.socket.Load().Write(record)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queue == nil {
		t.queue = queues.Get().(*[]byte)
		t.queued.Store(true)
	}
	if len(*t.queue)+len(record) > maxQueue {
		return 0, errQueueFull
	}
	*t.queue = append(*t.queue, record...)
	return len(record), nil
}

// flush sends the queue, and reports whether that is empty now. One goroutine at a time may call it.
func (t *transport) flush(block bool) (done bool, err error) {
	s := t.socket.Load()
	for n := 0; ; {
		b := t.advance(n)
		switch {
		case len(b) == 0:
			return true, nil
		case block:
			n, err = s.Write(b)
		default:
			n, err = s.writer.WriteNow(b)
		}
		if err != nil || n < len(b) {
			t.advance(n)
			return false, err
		}
	}
}

// advance notes that n more bytes were sent, and returns the rest of the queue. Write only appends, so the
// result can be used without the lock.
func (t *transport) advance(n int) []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queue == nil {
		return nil
	}
	if t.sent += n; t.sent < len(*t.queue) {
		return (*t.queue)[t.sent:]
	}
	*t.queue = (*t.queue)[:0]
	queues.Put(t.queue)
	t.queue, t.sent = nil, 0
	t.queued.Store(false)
	return nil
}

func (t *transport) Close() error                        { return t.socket.Load().Close() }
func (t *transport) LocalAddr() net.Addr                 { return t.socket.Load().LocalAddr() }
func (t *transport) RemoteAddr() net.Addr                { return t.socket.Load().RemoteAddr() }
func (t *transport) SetDeadline(at time.Time) error      { return t.socket.Load().SetDeadline(at) }
func (t *transport) SetReadDeadline(at time.Time) error  { return t.socket.Load().SetReadDeadline(at) }
func (t *transport) SetWriteDeadline(at time.Time) error { return t.socket.Load().SetWriteDeadline(at) }
