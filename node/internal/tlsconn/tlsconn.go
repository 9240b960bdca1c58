// Package tlsconn is a node's side of its clients' TLS connections.
//
// What a handshake computes is worth many commands. Thousands of them at once, as after a
// failover, must not keep the processors from everything else, the renewal of the
// primary's lease first of all. So a handshake holds one of a few slots whenever it is not
// waiting for the client.
package tlsconn

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"time"
)

// maxHandshake is how many bytes a client may send for its handshake. A hello
// and a chain of certificates take a few thousand.
const maxHandshake = 32 << 10

// errLong: a handshake is not that long.
var errLong = errors.New("the client's handshake is too large")

// ErrHandshake: the client and the node did not come to terms on TLS.
var ErrHandshake = errors.New("node: TLS handshake failed")

// ErrSilent: the client has left without a word.
var ErrSilent = errors.New("the client sent nothing")

// Slots are those of the handshakes that compute.
type Slots chan struct{}

// NewSlots lets half of the processors' worth of handshakes compute at the same time.
func NewSlots() Slots { return make(Slots, max(1, runtime.GOMAXPROCS(0)/2)) }

// Conn is a client's connection over TLS.
type Conn struct {
	*tls.Conn
	raw *pacedConn
}

// New makes a connection of nc, over which nothing was said yet. Agree comes first.
func New(nc net.Conn, config *tls.Config, slots Slots) *Conn {
	raw := &pacedConn{Conn: nc, slots: slots}
	return &Conn{tls.Server(raw, config), raw}
}

// Close ends the connection without a word to the client. To say goodbye may
// wait for a client that reads nothing, and who closes a connection holds locks.
func (t *Conn) Close() error { return t.raw.Close() }

// Agree is the handshake, within timeout. took is told how much the client has sent for it,
// which is held until then; nil: nobody asks.
func (t *Conn) Agree(timeout time.Duration, took func(bytes int)) error {
	t.raw.took = took
	slots := t.raw.slots
	slots <- struct{}{}
	err := t.SetDeadline(time.Now().Add(timeout))
	if err == nil {
		err = t.Handshake()
	}
	t.raw.slots = nil
	<-slots
	if err == nil {
		err = t.SetDeadline(time.Time{})
	}
	if errors.Is(err, io.EOF) && t.raw.sent == 0 {
		err = ErrSilent
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrHandshake, err)
	}
	return nil
}

// pacedConn is the connection below TLS. Only the connection's goroutine reads.
type pacedConn struct {
	net.Conn
	slots Slots // nil once the handshake is over
	took  func(bytes int)
	sent  int
}

// NetConn is the connection below.
func (p *pacedConn) NetConn() net.Conn { return p.Conn }

func (p *pacedConn) Read(b []byte) (int, error) {
	if p.slots == nil {
		return p.Conn.Read(b)
	}
	<-p.slots
	n, err := p.Conn.Read(b)
	if p.sent += n; p.sent > maxHandshake {
		n, err = 0, errLong
	}
	if p.took != nil {
		p.took(n)
	}
	p.slots <- struct{}{}
	return n, err
}
