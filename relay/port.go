package relay

import (
	"net"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/internal/net/poller"
)

// port is a connection that is read by a loop if possible, and otherwise by its goroutine.
type port struct {
	net.Conn
	side *side  // nil: there is no loop
	buf  []byte // for reading without one
}

// newPort moves nc to p, which may be nil.
func newPort(p *poller.Poller, nc net.Conn) port {
	if p != nil {
		if s, err := watch(p, nc); err == nil {
			return port{Conn: s.stream, side: s}
		}
	}
	return port{Conn: nc, buf: make([]byte, sayBuffer)}
}

// read is side.lend.
func (p port) read(sink func(b []byte) (more bool)) error {
	if p.side != nil {
		return p.side.lend(sink)
	}
	for {
		n, err := p.Read(p.buf)
		if n > 0 && !sink(p.buf[:n]) {
			return nil // an error recurs
		}
		if err != nil {
			return err
		}
	}
}

// offer writes what it can without blocking, and returns the rest in a buffer from iobuf. An error recurs when that is written.
func (p port) offer(b []byte) []byte {
	if p.side != nil {
		n, _ := p.side.WriteNow(b)
		if b = b[n:]; len(b) == 0 {
			return nil
		}
	}
	return iobuf.Append(nil, b)
}

// release takes a client's connection off its loop.
func (p port) release(c *Client) error {
	if p.side == nil {
		return nil
	}
	nc, err := p.side.unwatch()
	if err == nil {
		c.Conn = nc
	}
	return err
}
