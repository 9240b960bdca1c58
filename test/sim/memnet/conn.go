package memnet

import (
	"context"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// conn is one end of a connection.
type conn struct {
	host          *fabric.Host
	in, out       *pipe
	local, remote net.Addr
	unwatch       func() bool
	dialer        *Stack // nil if it was accepted

	// Semaphores, because a goroutine that waits for a mutex keeps virtual time from advancing.
	reading, writing chan struct{}
}

func newConn(h *fabric.Host, in, out *pipe, local, remote netip.AddrPort) *conn {
	c := &conn{
		host: h, in: in, out: out, local: net.TCPAddrFromAddrPort(local), remote: net.TCPAddrFromAddrPort(remote),
		reading: make(chan struct{}, 1), writing: make(chan struct{}, 1),
	}
	c.unwatch = context.AfterFunc(h.Context(), c.shut)
	return c
}

func (c *conn) Read(b []byte) (int, error) {
	c.reading <- struct{}{}
	defer func() { <-c.reading }()
	n, err := c.in.read(b)
	c.host.AwaitRunning()
	if c.killed() {
		n, err = 0, net.ErrClosed
	}
	return n, c.wrap("read", err)
}

func (c *conn) Write(b []byte) (written int, err error) {
	c.writing <- struct{}{}
	defer func() { <-c.writing }()
	for {
		n, err := c.WriteNow(b[written:])
		if written += n; err != nil || written == len(b) {
			return written, err
		}
		<-c.out.wakeWriter.C
	}
}

// WriteNow writes as much as the buffer has room for, like a write to a non-blocking socket.
func (c *conn) WriteNow(b []byte) (int, error) {
	if c.killed() {
		return 0, c.wrap("write", net.ErrClosed)
	}
	n, err := c.out.write(b)
	return n, c.wrap("write", err)
}

// killed is true from the moment of the kill; shut follows in a goroutine of its own.
func (c *conn) killed() bool { return c.host.Context().Err() != nil }

func (c *conn) wrap(op string, err error) error {
	if err == nil || err == io.EOF {
		return err
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.local, Addr: c.remote, Err: err}
}

// CloseWrite is that of net.TCPConn.
func (c *conn) CloseWrite() error {
	c.out.closeWriter()
	return nil
}

func (c *conn) Close() error {
	if c.dialer != nil {
		c.dialer.dialed.Delete(c)
	}
	c.unwatch()
	c.shut()
	return nil
}

func (c *conn) shut() {
	c.in.closeReader()
	c.out.closeWriter()
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

func (c *conn) SetDeadline(t time.Time) error {
	c.in.setReadDeadline(t)
	c.out.setWriteDeadline(t)
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error  { c.in.setReadDeadline(t); return nil }
func (c *conn) SetWriteDeadline(t time.Time) error { c.out.setWriteDeadline(t); return nil }
