package poller

import (
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unique"

	"github.com/redoubtdb/redoubt/internal/net/lazycond"
)

// Conn is a TCP or Unix connection that a Poller watches, or a virtual one.
type Conn struct {
	p     *Poller
	fd    int
	local unique.Handle[netip.AddrPort]
	peer  netip.AddrPort
	use   atomic.Int64 // how many calls use fd, and the bits below
	owner any          // or a *virtual, which has it

	writing sync.Mutex // one Write at a time

	mu       sync.Mutex
	changed  lazycond.Cond // on mu: something below was
	turn     int32         // tells it from earlier connections with the same fd; constant
	parked   bool          // Wait tells when there is something to be read
	readable bool          // there may be something to be read
	writable bool          // there may be room since the last write found none
	hungUp   bool          // the client says nothing more: what can be read ends with that
	readBy   deadline
	writeBy  deadline
}

// Bits of Conn.use.
const (
	ended  = 1 << 40 // Close was called
	closed = 1 << 41 // fd is closed
)

// enter keeps fd open until leave; false: Close was called.
func (c *Conn) enter() bool {
	if c.use.Add(1)&ended == 0 {
		return true
	}
	c.leave()
	return false
}

func (c *Conn) leave() {
	if c.use.Add(-1) == ended && c.use.CompareAndSwap(ended, ended|closed) {
		c.release()
	}
}

// Owner is what was given to Watch or Adopt.
func (c *Conn) Owner() any {
	if v := c.virtual(); v != nil {
		return v.owner
	}
	return c.owner
}

// Close ends the connection. Whoever waits for it finds out, and Wait tells of it if it is parked.
func (c *Conn) Close() error {
	for {
		old := c.use.Load()
		if old&ended != 0 {
			return c.failed("close", net.ErrClosed)
		}
		if c.use.CompareAndSwap(old, old|ended) {
			break
		}
	}
	if c.virtual() == nil {
		c.p.forget(c)
	}
	c.use.Add(1)
	c.leave()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.readBy.stop()
	c.writeBy.stop()
	c.changed.Broadcast()
	c.unpark()
	return nil
}

// unpark has Wait tell of the connection, if it is parked. c.mu is held.
func (c *Conn) unpark() {
	if c.parked {
		c.parked = false
		c.p.post(c)
	}
}

// Park leaves the connection to whoever calls Wait, which tells of it once there is something to be read, or its
// deadline for reading has passed, or it was closed; that may be at once. The caller has nothing to do with it
// any more.
func (c *Conn) Park() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.parked = true
	if c.readable || c.readBy.passed || c.use.Load()&ended != 0 {
		c.unpark()
	}
}

// Poke has Wait tell of the connection if it is parked, for the sake of whom it tells.
func (c *Conn) Poke() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unpark()
}

// Post has Wait tell of a connection that is not parked and that nobody serves.
func (c *Conn) Post() { c.p.post(c) }

// noted takes what the system says about the connection, and tells whether Wait is to tell of it.
func (c *Conn) noted(in, out, hungUp bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.readable = c.readable || in || hungUp
	c.writable = c.writable || out || hungUp
	c.hungUp = c.hungUp || hungUp
	c.changed.Broadcast() // a parked connection has no reader, but it may have a writer
	if c.parked && c.readable {
		c.parked = false
		return true
	}
	return false
}

// ErrNothing is what ReadNow returns where Read would wait. It is a temporary net.Error, so crypto/tls can resume
// after it.
var ErrNothing error = syscall.EAGAIN

// ReadNow is Read without waiting; ErrNothing: the client has said nothing.
func (c *Conn) ReadNow(b []byte) (int, error) {
	c.mu.Lock()
	if c.readBy.passed {
		c.mu.Unlock()
		return 0, os.ErrDeadlineExceeded
	}
	c.readable = c.hungUp // the system tells of more, but of the end only once
	c.mu.Unlock()
	if !c.enter() {
		return 0, c.failed("read", net.ErrClosed)
	}
	n, err := c.read(b)
	c.leave()
	switch {
	case err == ErrNothing:
		return 0, ErrNothing
	case err != nil:
		c.more()
		return 0, c.failed("read", os.NewSyscallError("read", err))
	case n == 0 && len(b) > 0:
		c.more()
		return 0, io.EOF
	case n == len(b): // less than was asked for is all there was
		c.more()
	}
	return n, nil
}

// more notes that there may be more to read, of which the system does not tell again.
func (c *Conn) more() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.readable = true
}

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (int, error) {
	for {
		n, err := c.ReadNow(b)
		if err != ErrNothing {
			return n, err
		}
		c.mu.Lock()
		for !c.readable && !c.readBy.passed && c.use.Load()&ended == 0 {
			c.changed.Wait(&c.mu)
		}
		c.mu.Unlock()
	}
}

// WriteNow writes the beginning of b, as much as the connection takes at once.
func (c *Conn) WriteNow(b []byte) (int, error) {
	c.mu.Lock()
	c.writable = false
	c.mu.Unlock()
	if !c.enter() {
		return 0, c.failed("write", net.ErrClosed)
	}
	n, err := c.write(b)
	c.leave()
	switch {
	case err == ErrNothing:
		return 0, nil
	case err != nil:
		return 0, c.failed("write", os.NewSyscallError("write", err))
	}
	return n, nil
}

// Write implements net.Conn.
func (c *Conn) Write(b []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	done, asked := 0, false
	for {
		if c.late(&c.writeBy) {
			return done, os.ErrDeadlineExceeded
		}
		n, err := c.WriteNow(b[done:])
		if done += n; err != nil || done == len(b) {
			return done, err
		}
		if n > 0 {
			continue // the system tells of room only once it has said that there is none
		}
		if c.overUnix() && !asked {
			asked = true
			c.reportRoom(true)
			defer c.reportRoom(false)
		}
		c.mu.Lock()
		for !c.writable && !c.writeBy.passed && c.use.Load()&ended == 0 {
			c.changed.Wait(&c.mu)
		}
		c.mu.Unlock()
	}
}

func (c *Conn) overUnix() bool { return c.peer == unixAddr && c.fd >= 0 }

// reportRoom is for Unix sockets. Unlike TCP, they would wake the loop whenever the peer has read something.
func (c *Conn) reportRoom(on bool) {
	if c.enter() {
		defer c.leave()
		c.p.events.change(c.fd, c.turn, on)
	}
}

// CloseWrite tells the client that nothing more is said.
func (c *Conn) CloseWrite() error {
	if !c.enter() {
		return c.failed("close", net.ErrClosed)
	}
	defer c.leave()
	return c.shutdown()
}

// SetLinger is as net.TCPConn.SetLinger, for seconds that are not negative. It is not for virtual connections.
func (c *Conn) SetLinger(seconds int) error {
	if !c.enter() {
		return c.failed("set", net.ErrClosed)
	}
	defer c.leave()
	return lingerFD(c.fd, seconds)
}

// Control calls f with the file descriptor, as syscall.RawConn does. It fails for a virtual connection.
func (c *Conn) Control(f func(fd uintptr)) error {
	if c.fd < 0 || !c.enter() {
		return c.failed("control", net.ErrClosed)
	}
	defer c.leave()
	f(uintptr(c.fd))
	return nil
}

// TCP is the connection as package net has it, for somebody who does not know this one. Nothing else is to be
// done with this one any more. It fails when the client has reset the connection. It is not for virtual connections.
func (c *Conn) TCP() (net.Conn, error) {
	if !c.enter() {
		return nil, c.failed("detach", net.ErrClosed)
	}
	c.p.events.remove(c.fd) // the system forgets only what nobody has open any more
	f, err := fileOf(c.fd)
	c.leave()
	if err != nil {
		return nil, c.failed("detach", err)
	}
	defer f.Close()
	nc, err := net.FileConn(f)
	if err != nil {
		return nil, err
	}
	if nc.RemoteAddr() == nil { // net asks the system, which has forgotten a client that was reset
		err = c.failed("detach", syscall.ENOTCONN)
	} else {
		err = c.Close()
	}
	if err != nil {
		nc.Close()
		return nil, err
	}
	return nc, nil
}

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(c.local.Value()) }

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.peer) }

// unixAddr stands for either end of a Unix socket.
var unixAddr = netip.MustParseAddrPort("127.0.0.1:0")

// compact is an address in a third of the memory.
func compact(a net.Addr) netip.AddrPort {
	if _, ok := a.(*net.UnixAddr); ok {
		return unixAddr
	}
	tcp, _ := a.(*net.TCPAddr)
	return tcp.AddrPort()
}

func (c *Conn) failed(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

// deadline is one of a connection, guarded by its mu.
type deadline struct {
	passed bool
	timer  *time.Timer // until then; nil: there is none
}

func (d *deadline) stop() {
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
}

func (c *Conn) late(d *deadline) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return d.passed
}

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error {
	if err := c.SetReadDeadline(t); err != nil {
		return err
	}
	return c.SetWriteDeadline(t)
}

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error { return c.setDeadline(&c.readBy, t) }

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error { return c.setDeadline(&c.writeBy, t) }

func (c *Conn) setDeadline(d *deadline, t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.use.Load()&ended != 0 {
		return c.failed("set", net.ErrClosed)
	}
	d.stop()
	d.passed = false
	if t.IsZero() {
		return nil
	}
	left := time.Until(t)
	if left <= 0 {
		c.pass(d)
		return nil
	}
	var timer *time.Timer
	timer = time.AfterFunc(left, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if d.timer == timer { // not another one meanwhile
			c.pass(d)
		}
	})
	d.timer = timer
	return nil
}

// pass ends the waiting that d bounds.
func (c *Conn) pass(d *deadline) {
	d.passed, d.timer = true, nil
	c.changed.Broadcast()
	if d == &c.readBy {
		c.unpark()
	}
}
