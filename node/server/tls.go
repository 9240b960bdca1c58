package server

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// farewellTimeout is how long close_notify waits for a write that is in progress.
const farewellTimeout = time.Second

// tlsConn is a client's connection over TLS.
type tlsConn = tlsconn.Conn

// tls returns the connection's TLS layer, or nil.
func (c *conn) tls() *tlsConn {
	t, _ := c.nc.(*tlsConn)
	return t
}

// ciphertext is how many bytes nc keeps in addition to a write of n bytes, while that waits for the client.
func ciphertext(nc net.Conn, n int) int64 {
	switch nc.(type) {
	case *tlsConn, *channel.Framed:
		return int64(min(n, tlsconn.WriteChunk))
	}
	return 0
}

func newTLSConn(nc net.Conn, config *tls.Config, slots tlsconn.Slots) *tlsConn {
	return tlsconn.New(nc, config, slots)
}

func handshakeSlots() tlsconn.Slots { return tlsconn.NewSlots() }

// errHandshake: the client and the node did not come to terms on TLS.
var errHandshake = tlsconn.ErrHandshake

// handshake agrees with the client on TLS before anything is read from it. What it
// sends for that is held until then, in a buffer that grows by doubling, and
// counts for maxmemory-clients.
func (c *conn) handshake(t *tlsConn, timeout time.Duration) error {
	held := int64(0)
	defer func() { c.endGreeting(held) }()
	return t.Agree(timeout, func(bytes int) {
		held = c.chargeGreeting(held, 2*int64(bytes))
	})
}

// Handshake agrees on TLS with a client whose conversation is passed on. If the peer is a sidecar, Handshake serves
// it to the end, and then fails.
func (s *Server) Handshake(nc net.Conn) (net.Conn, error) { return s.handshakeToForward(nc, false) }

// HandshakeOnPrimaryPort is Handshake for the port that forwards clients to the primary.
func (s *Server) HandshakeOnPrimaryPort(nc net.Conn) (net.Conn, error) {
	return s.handshakeToForward(nc, true)
}

func (s *Server) handshakeToForward(nc net.Conn, primaryPort bool) (net.Conn, error) {
	var t *tlsConn
	if s.ln.Files != nil {
		t = newTLSConn(nc, s.ln.Files.Config(), s.handshakes)
	} else {
		t = newTLSConn(nc, channel.OnPlainPort(s.nodes.Accepting), s.handshakes)
	}
	switch err := t.Agree(s.handshake, nil); {
	case err != nil:
		return t, err
	case channel.FromSidecar(t.ConnectionState()):
		return t, errors.Join(s.referSidecar(t, primaryPort), io.EOF)
	case s.ln.Files == nil:
		return t, channel.ErrPlainPort
	}
	return t, nil
}

// farewell sends close_notify, so that the client can tell the end of the connection from a truncation attack.
// Only the connection's goroutine may call it.
func (c *conn) farewell() {
	if st := c.stream(); st != nil {
		_ = st.CloseWrite() // it fails if the connection was cut
	}
	t := c.tls()
	if t == nil || c.out.over() != nil {
		return
	}
	c.alone()
	_ = t.SetWriteDeadline(time.Now().Add(farewellTimeout)) // for what is being written now
	_ = t.CloseWrite()
}

// handshakeFailed counts and logs it, at most once a minute: clients can cause it. Who only looks
// whether somebody is there, as load balancers do, says nothing and has not failed.
func (s *Server) handshakeFailed(c *conn, err error) {
	if errors.Is(err, tlsconn.ErrSilent) {
		return
	}
	s.Stats.TLSFailures.Add(1)
	if mayWarn(&s.warnedTLS) {
		s.log.Warn("a client could not be served over TLS; further failures are logged once a minute", "addr", c.nc.RemoteAddr(), "err", err)
	}
}
