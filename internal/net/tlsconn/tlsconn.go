// Package tlsconn is a TLS connection that an event loop can serve. crypto/tls implements the protocol, and this
// package owns the socket below it.
//
// # Handshakes
//
// A handshake costs as much CPU time as many commands. Thousands at once, as after a failover, must not starve
// everything else, least of all the renewal of the primary's lease. So a handshake holds one of a few slots
// whenever it is not waiting for the client. Handshakes always block.
//
// # Reading
//
// ReadNow does not block. crypto/tls keeps a partial record when its transport returns a temporary error, and
// continues with it on the next call. It also reads ahead, so it can hold input of which the socket gives no
// further notice. Check Buffered before waiting for the socket.
//
// # Writing
//
// crypto/tls cannot resume a short write, and its reader takes the write lock to answer a key update. So after
// the handshake it only appends records to a queue, which is flushed outside its locks. A record cannot be taken
// back once it is encrypted. WriteNow reports its plaintext as unwritten until the socket has accepted the whole
// record, and the next write must begin with that plaintext, as with OpenSSL's SSL_write.
package tlsconn

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// WriteChunk is how much plaintext is encrypted for one system call. It bounds the ciphertext that waits
	// for a slow peer.
	WriteChunk = 64 << 10
	// closeTimeout is how long CloseWrite waits for the peer, as in crypto/tls.
	closeTimeout = 5 * time.Second
	// stateMemory is the size of a connection's keys and other state.
	stateMemory = 6 << 10
)

// errRetry reports a caller that has broken the contract of WriteNow.
var errRetry = errors.New("tlsconn: a write does not repeat what the last one left unwritten")

// Conn is a TLS connection. One goroutine at a time may read.
type Conn struct {
	*tls.Conn
	transport transport

	buffered bool  // see Buffered
	readErr  error // ends the input, after the plaintext that came before it

	writing  sync.Mutex // guards the fields below, and flushing
	sealed   int        // bytes at the start of the next write that are already encrypted
	writeErr error
}

// New returns the server's side of a connection over nc. Call Agree first.
func New(nc net.Conn, config *tls.Config, slots Slots) *Conn {
	t := over(nc, slots)
	t.Conn = tls.Server(&t.transport, config)
	return t
}

func over(nc net.Conn, slots Slots) *Conn {
	t := &Conn{buffered: true} // the handshake may read ahead
	t.transport.handshake = &handshake{slots: slots}
	t.Rebind(nc)
	return t
}

// Socket returns the connection at the bottom, without any wrappers that have a NetConn method.
func (t *Conn) Socket() net.Conn {
	nc := t.transport.socket.Load().Conn
	for {
		wrapper, ok := nc.(interface{ NetConn() net.Conn })
		if !ok {
			return nc
		}
		nc = wrapper.NetConn()
	}
}

// Rebind continues over nc, which is another handle for the same socket. No read or write may be in progress.
// ReadNow and WriteNow use nc's methods of the same names.
func (t *Conn) Rebind(nc net.Conn) {
	s := &socket{Conn: nc}
	s.reader, _ = nc.(nonblockingReader)
	s.writer, _ = nc.(nonblockingWriter)
	t.transport.socket.Store(s)
}

// Memory estimates the bytes that the connection keeps between writes. Only the reader may call it.
func (t *Conn) Memory() int { return stateMemory + t.transport.inputSize }

// Buffered reports whether a read might succeed or fail without further input from the socket. Only the reader may
// call it.
func (t *Conn) Buffered() bool { return t.buffered }

// Read implements net.Conn. It returns data or an error, never both.
func (t *Conn) Read(b []byte) (int, error) {
	t.buffered = true
	n, err := t.decrypt(b)
	if n > 0 {
		return n, nil
	}
	return 0, err
}

// ReadNow fills b from all complete records that have arrived. It returns syscall.EAGAIN where Read would block.
// The socket must have a ReadNow method that does the same.
func (t *Conn) ReadNow(b []byte) (n int, err error) {
	t.transport.mode = readOnce
	for n < len(b) && err == nil {
		var more int
		more, err = t.decrypt(b[n:])
		n += more
	}
	t.transport.mode = readBlocking
	t.buffered = err != syscall.EAGAIN
	if n > 0 {
		return n, nil
	}
	return 0, err
}

// decrypt reads at most one record, and sends what crypto/tls has answered meanwhile: a key update or an alert.
func (t *Conn) decrypt(b []byte) (int, error) {
	if t.readErr != nil {
		return 0, t.readErr
	}
	n, err := t.Conn.Read(b)
	if err != nil && err != syscall.EAGAIN && !errors.Is(err, os.ErrDeadlineExceeded) {
		t.readErr = err
	}
	// What stays in the queue precedes the next write, which is all that the protocol requires.
	if t.transport.queued.Load() && t.writing.TryLock() {
		t.flush(t.transport.socket.Load().writer == nil)
		t.writing.Unlock()
	}
	return n, err
}

// Write implements net.Conn. After an error, including a timeout, all further writes fail.
func (t *Conn) Write(b []byte) (int, error) {
	t.writing.Lock()
	defer t.writing.Unlock()
	return t.write(b, true)
}

// WriteNow writes as much of b as the socket accepts without blocking. After a short write, the next Write or
// WriteNow must begin with the rest of b.
func (t *Conn) WriteNow(b []byte) (int, error) {
	if t.transport.socket.Load().writer == nil || !t.writing.TryLock() {
		return 0, nil
	}
	defer t.writing.Unlock()
	return t.write(b, false)
}

func (t *Conn) write(b []byte, block bool) (n int, _ error) {
	if t.writeErr == nil && len(b) < t.sealed {
		t.writeErr = errRetry
	}
	for n < len(b) && t.writeErr == nil {
		if t.sealed == 0 {
			t.sealed, t.writeErr = t.Conn.Write(b[n:min(len(b), n+WriteChunk)])
		}
		if !t.flush(block) {
			break
		}
		n, t.sealed = n+t.sealed, 0
	}
	return n, t.writeErr
}

// flush reports whether the whole queue was sent. t.writing is held.
func (t *Conn) flush(block bool) (done bool) {
	if t.writeErr == nil {
		done, t.writeErr = t.transport.flush(block)
	}
	return done
}

// CloseWrite sends close_notify, after any write that is in progress.
func (t *Conn) CloseWrite() error {
	t.writing.Lock()
	defer t.writing.Unlock()
	if t.writeErr != nil {
		return t.writeErr
	}
	if err := t.Conn.CloseWrite(); err != nil {
		return err
	}
	if err := t.SetWriteDeadline(time.Now().Add(closeTimeout)); err != nil {
		return err
	}
	t.flush(true)
	return t.writeErr
}

// Close closes the socket without close_notify. Sending that could block, and callers hold locks.
func (t *Conn) Close() error { return t.transport.Close() }
