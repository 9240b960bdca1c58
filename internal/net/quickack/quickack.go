// Package quickack keeps clients from waiting for a delayed acknowledgement.
//
// In TLS 1.3 the client speaks last in the handshake, and then first in the conversation. Linux delays its ACK of
// the client's Finished message by 40 ms, because it expects the server to answer. A client without TCP_NODELAY holds
// back its first request until that ACK arrives.
//
// The same happens to the end of a large request that such a client sends in several writes, as TLS libraries do.
//
// Everything here is best effort: a connection works without it. It does nothing on other systems.
package quickack

import (
	"net"
	"sync/atomic"
	"syscall"
)

// handshakeWrites bounds the writes of a server's handshake. crypto/tls needs three if it asks for a second hello.
const handshakeWrites = 3

// largeRead is the size from which a read is probably a part of a request. It is half of a full TLS record. After a
// smaller one, the reply usually carries the ACK, which saves a packet.
const largeRead = 8 << 10

// controller is a connection that lends its file descriptor, as syscall.RawConn does.
type controller interface {
	Control(func(fd uintptr)) error
}

// Now sends the ACK that nc owes, or else lets the next one go without a delay. It lasts until the next write.
func Now(nc net.Conn) {
	switch c := nc.(type) {
	case controller:
		_ = c.Control(set)
	case syscall.Conn:
		if raw, err := c.SyscallConn(); err == nil {
			_ = raw.Control(set)
		}
	}
}

// AfterRead calls Now if a server has just read n bytes from nc, and the client may be holding back more.
func AfterRead(nc net.Conn, n int) {
	if n >= largeRead {
		Now(nc)
	}
}

// Conn returns nc for a server that cannot tell when its handshake ends. It calls Now after its first writes.
func Conn(nc net.Conn) net.Conn {
	return &conn{Conn: nc}
}

type conn struct {
	net.Conn
	writes atomic.Int64
}

func (c *conn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if c.writes.Add(1) <= handshakeWrites {
		Now(c.Conn)
	}
	return n, err
}

// Listener applies Conn to each connection of l.
func Listener(l net.Listener) net.Listener {
	return listener{l}
}

type listener struct{ net.Listener }

func (l listener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return Conn(nc), nil
}
