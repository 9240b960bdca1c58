package poller

import (
	"net"
	"sync/atomic"
	"unique"
)

// Socket is a connection that exists only in this process, such as a stream of a multiplexer. Its methods do not
// block, and behave like those of Conn. It reports each change with Conn.Notify.
type Socket interface {
	ReadNow(b []byte) (int, error)
	WriteNow(b []byte) (int, error)
	CloseWrite() error
	// Close is called once, after all other calls.
	Close()
}

// virtual is kept in the place of a Conn's owner, so that TCP connections need no memory for it.
type virtual struct {
	Socket
	owner  any
	writer atomic.Pointer[Task] // see WhenWritable
}

func (c *Conn) virtual() *virtual {
	v, _ := c.owner.(*virtual)
	return v
}

// Virtual adds blocking calls, deadlines and parking to s. It works on every system. If p is nil, the connection
// cannot be parked or posted.
func Virtual(p *Poller, s Socket, local, peer net.Addr) *Conn {
	return &Conn{p: p, fd: -1, owner: &virtual{Socket: s}, local: unique.Make(compact(local)), peer: compact(peer)}
}

// Notify reports that a virtual connection has new input, room for output, or that its input has ended.
func (c *Conn) Notify(in, out, hungUp bool) {
	if c.noted(in, out, hungUp) {
		c.p.post(c)
	}
	if out {
		c.resumeWriter()
	}
}

// WhenWritable has the loop run t once, when a virtual connection has had room or an error since its last WriteNow.
func (c *Conn) WhenWritable(t Task) {
	c.virtual().writer.Store(&t)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.writable {
		c.resumeWriter()
	}
}

func (c *Conn) resumeWriter() {
	if t := c.virtual().writer.Swap(nil); t != nil {
		c.p.Do(*t)
	}
}

// Adopt sets the owner of a virtual connection, before it is first parked.
func (c *Conn) Adopt(owner any) { c.virtual().owner = owner }

// Poller returns the poller that reports the connection, or nil.
func (c *Conn) Poller() *Poller { return c.p }

func (c *Conn) read(b []byte) (int, error) {
	if v := c.virtual(); v != nil {
		return v.ReadNow(b)
	}
	return readFD(c.fd, b)
}

func (c *Conn) write(b []byte) (int, error) {
	if v := c.virtual(); v != nil {
		return v.WriteNow(b)
	}
	return writeFD(c.fd, b)
}

func (c *Conn) shutdown() error {
	if v := c.virtual(); v != nil {
		return v.CloseWrite()
	}
	return shutdownFD(c.fd)
}

func (c *Conn) release() {
	if v := c.virtual(); v != nil {
		v.Close()
	} else {
		closeFD(c.fd)
	}
}
