package server

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// Links use the clients' ports, so a full node must read from a connection before it can refuse it. Screening has
// bounded stages: one until the first bytes have arrived, and one each for the TLS handshakes of links and of clients.
// Only a peer that has proved its key of the channel reaches the reserve.

const (
	maxUnidentified     = 40
	maxLinkHandshakes   = 16
	maxClientHandshakes = 8

	// identifyWithin is how long a silent client waits for its refusal. It allows for one lost packet.
	identifyWithin = 250 * time.Millisecond
	// identifyGrace and handshakeGrace are how long a peer may be silent while others wait for its place.
	identifyGrace  = 20 * time.Millisecond
	handshakeGrace = 250 * time.Millisecond

	recordHeader = 5
	// maxFirstRecord is how much of a ClientHello is searched for a protocol name. Go's is about 1.5 KiB.
	maxFirstRecord = 4 << 10
)

// stage bounds the connections in one step of screening.
type stage struct {
	places                 chan struct{}
	waitsBegun, waitsEnded atomic.Uint64 // for a place
	grace, limit           time.Duration // of waiting for a peer, with and without others that wait for a place
}

// enter waits for a place. Every occupant leaves by itself, at the latest when the server closes.
func (st *stage) enter() {
	if st.tryEnter() {
		return
	}
	st.waitsBegun.Add(1)
	defer st.waitsEnded.Add(1)
	st.places <- struct{}{}
}

func (st *stage) tryEnter() bool {
	select {
	case st.places <- struct{}{}:
		return true
	default:
		return false
	}
}

func (st *stage) leave() { <-st.places }

// screened is a connection with a place in a stage. Its reads fail once it is overdue.
type screened struct {
	net.Conn
	stage       *stage
	waited      time.Duration // for the peer, in this stage
	waitsBefore uint64        // the stage's waitsEnded on entry
}

// overdue reports whether the connection loses its place. The grace applies once another has had to wait for one.
func (c *screened) overdue() bool {
	st := c.stage
	return c.waited >= st.limit || c.waited >= st.grace && st.waitsBegun.Load() > c.waitsBefore
}

// NetConn returns the wrapped connection.
func (c *screened) NetConn() net.Conn { return c.Conn }

func (c *screened) Read(b []byte) (int, error) {
	for !c.overdue() {
		began := time.Now()
		if err := c.SetReadDeadline(began.Add(c.stage.grace / 2)); err != nil {
			return 0, err
		}
		n, err := c.Conn.Read(b)
		c.waited += min(time.Since(began), c.stage.grace/2) // a stall of this process is not the peer's fault
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
	}
	return 0, os.ErrDeadlineExceeded
}

// advance gives up the current place for one that the caller has taken in next.
func (c *screened) advance(next *stage) {
	c.stage.leave()
	c.stage, c.waited, c.waitsBefore = next, 0, next.waitsEnded.Load()
}

// screener admits links that arrive beyond maxclients, and refuses clients.
type screener struct {
	srv                                  *Server
	unidentified, links, clients, probes stage
}

func newScreener(s *Server) *screener {
	return &screener{
		srv:          s,
		unidentified: stage{places: make(chan struct{}, maxUnidentified), grace: identifyGrace, limit: identifyWithin},
		links:        stage{places: make(chan struct{}, maxLinkHandshakes), grace: handshakeGrace, limit: s.handshake},
		probes:       stage{places: make(chan struct{}, maxProbes), grace: handshakeGrace, limit: s.handshake},
		clients:      stage{places: make(chan struct{}, maxClientHandshakes), grace: handshakeGrace, limit: s.handshake},
	}
}

// start screens a connection in a goroutine of the server. While it waits for a place, further connections stay in
// the kernel's backlog, where a link's first bytes have time to arrive.
func (sc *screener) start(nc net.Conn, a Arrival) {
	t, tlsPort := nc.(*tlsConn)
	if tlsPort {
		nc = t.Socket()
	}
	sc.unidentified.enter()
	c := &screened{Conn: nc, stage: &sc.unidentified, waitsBefore: sc.unidentified.waitsEnded.Load()}
	sc.srv.wg.Go(func() {
		defer context.AfterFunc(sc.srv.ctx, func() { nc.Close() })()
		if !sc.screen(c, tlsPort, a) {
			sc.srv.Stats.Rejected.Add(1)
			nc.Close()
		}
		c.stage.leave()
	})
}

// screen reports whether the connection was admitted or was a probe. Otherwise the peer has been told why, if that is possible.
func (sc *screener) screen(c *screened, tlsPort bool, a Arrival) bool {
	s, hello := sc.srv, readClientHello(c)
	// The names only choose the stage. The handshake authenticates.
	offers := func(protocol string) bool { return bytes.Contains(hello, []byte(protocol)) }
	link := s.nodes.Accepting != nil && offers(channel.Protocol)
	switch {
	case link && channel.BeginsProbe(hello):
		sc.probes.enter()
		c.advance(&sc.probes)
		s.serveProbe(c, hello, tlsPort)
		return true
	case link, tlsPort && offers(tlsfiles.ProbeProtocol):
		sc.links.enter()
		c.advance(&sc.links)
	case !tlsPort:
		writeRefusal(c, errMaxClients)
		return false
	case hello != nil && sc.clients.tryEnter():
		c.advance(&sc.clients)
	default:
		return false
	}
	config := s.nodes.Accepting
	if !link {
		config = s.ln.Files.Config()
	}
	t := newTLSConn(channel.Unread(c, hello), config, s.handshakes)
	if t.Agree(s.handshake, nil) != nil {
		return false
	}
	if !link {
		writeRefusal(t, errMaxClients)
		return false
	}
	return sc.admitLink(t, a)
}

// admitLink reads the request of an authenticated peer. A forwarded client is admitted only if another has left meanwhile.
func (sc *screener) admitLink(t *tlsConn, a Arrival) bool {
	s := sc.srv
	if t.SetWriteDeadline(time.Now().Add(s.handshake)) != nil {
		return false
	}
	p, err := channel.Receive(t)
	if err != nil {
		return false
	}
	a.request, a.class = &p, s.nodes.classOf(p, channel.PeerKey(t.ConnectionState()))
	if s.welcome(t, a) {
		return true
	}
	why := errReserveFull
	if a.class == notReserved {
		why = channel.ErrFull.Error()
	}
	_ = channel.Answer(t, why) // the connection is closed either way
	return false
}

// readClientHello returns the start of a TLS handshake, or nil if the peer has sent something else or too little.
func readClientHello(r io.Reader) []byte {
	b := make([]byte, maxFirstRecord)
	for n := 0; ; {
		more, err := r.Read(b[n:])
		if n += more; err != nil || b[0] != channel.RecordHandshake {
			return nil
		}
		if n >= min(len(b), recordHeader+int(binary.BigEndian.Uint16(b[3:]))) {
			return b[:n]
		}
	}
}
