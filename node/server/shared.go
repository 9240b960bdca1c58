package server

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/poller"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/mux"
)

// A shared link (package mux) carries many forwarded clients. Each stream is a connection like any other, on the link's
// event loop. The link itself is not a client, so the number of links has its own limit, between these bounds. Beyond
// it, a relay uses a link per client.
const (
	minSharedLinks = 32
	maxSharedLinks = 1024
)

// sharedLimit uses the open files that maxclients and the reserve leave.
func (s *Settings) sharedLimit() int64 {
	return min(maxSharedLinks, max(minSharedLinks, s.ClientFiles-s.MaxClients.Load()-maxReserve))
}

// admitShared counts a shared link, if there is room for it. A peer that has proved no key, such as a sidecar,
// leaves half of the places to nodes and registered relays.
func (s *Server) admitShared(unproven bool) bool {
	limit := s.cfg.sharedLimit()
	if unproven {
		limit /= 2
	}
	if s.sharedLinks.Add(1) > limit {
		s.sharedLinks.Add(-1)
		return false
	}
	return true
}

// serveShared leaves the connection to a multiplexer, after admitShared.
func (c *conn) serveShared(t *tlsConn) error {
	s := c.srv
	var p *poller.Poller
	if c.loop != nil {
		p = c.loop.poller
	}
	_, err := c.quit()
	if err == nil {
		err = errors.Join(channel.AnswerShared(t), t.SetDeadline(time.Time{}))
	}
	if err != nil {
		s.sharedLinks.Add(-1)
		return err
	}
	port := Arrival{Cluster: c.fromSidecar() && c.session.Peer().Cluster} // distrust needs it for each stream
	c.onward = func() {
		defer s.sharedLinks.Add(-1)
		s.runShared(t, p, port)
	}
	return errMoved
}

// carrier is the connection of a shared link.
type carrier interface {
	net.Conn
	ConnectionState() tls.ConnectionState
}

// runShared serves a link's streams until it ends. p may be nil.
func (s *Server) runShared(nc carrier, p *poller.Poller, port Arrival) {
	err := mux.New(nc, p, func(st *mux.Stream) { s.acceptStream(st, port) }).Run(s.ctx)
	s.log.Debug("a shared link has ended", "addr", nc.RemoteAddr(), "err", err)
}

// acceptStream admits a stream as a client, or refuses it. It does not block.
func (s *Server) acceptStream(st *mux.Stream, a Arrival) {
	if !s.receive(st, a) {
		s.Stats.Rejected.Add(1)
		_ = channel.Answer(st, channel.ErrFull.Error()) // the stream is closed either way
		st.Close()
	}
}

// adoptStream is adopt for a stream.
func (s *Server) adoptStream(c *conn, st *mux.Stream) {
	for _, l := range s.loops {
		if l.poller == st.Poller() {
			st.Adopt(c)
			c.loop, c.watched = l, st.Conn
		}
	}
}

// stream is nil unless the client is on a shared link.
func (c *conn) stream() *mux.Stream {
	st, _ := c.nc.(*mux.Stream)
	return st
}

// peerState identifies the process at the other end of a connection of the channel. It is zero without TLS.
func (c *conn) peerState() tls.ConnectionState {
	if st := c.stream(); st != nil {
		return st.Carrier().(carrier).ConnectionState()
	}
	if t := c.tls(); t != nil {
		return t.ConnectionState()
	}
	return tls.ConnectionState{}
}

// receiveStream reads the request with which a stream begins. It stays on the loop for a new client whose request has
// arrived, because waking a goroutine would cost more than the rest.
func (c *conn) receiveStream(st *mux.Stream) error {
	if st.LineLength() == 0 {
		c.alone()
		if err := st.SetDeadline(time.Now().Add(c.srv.handshake)); err != nil {
			return err
		}
	}
	state := c.peerState()
	p, err := c.readHello(st, state)
	if err != nil {
		return err
	}
	if p.Resume != nil || p.State != nil || p.Epoch > 0 && !c.srv.nodes.Leads(p.Epoch) {
		c.alone() // it may wait for a script, or for the term
	}
	if err := c.srv.verifyAgain(state); err != nil {
		return errors.Join(err, channel.Answer(st, channel.ErrRevoked.Error()))
	}
	if channel.FromSidecar(state) {
		var refused string
		p.Watch = false // that takes a link of its own
		if p, refused = distrust(p, c.sidecarClient(state), c.srv.cfg.SidecarRelays.Load()); refused != "" {
			return errors.Join(channel.Answer(st, refused), io.EOF)
		}
	}
	return c.serveForwarded(st, p)
}

// verifyAgain fails if a link's key or certificate was revoked, or has expired, since its handshake.
func (s *Server) verifyAgain(state tls.ConnectionState) error {
	switch {
	case channel.SidecarOnTLSPort(state):
		return channel.VerifySidecar(state, s.ln.Files.Config())
	case channel.FromSidecar(state):
		return nil
	}
	return s.nodes.Accepting.VerifyConnection(state)
}

// streamPorts is the highest port below those that Linux gives to outgoing connections.
const streamPorts = 1<<15 - 1

// sidecarClient describes a stream of a sidecar, whose own claims do not count. It has the link's IP address. The node
// numbers the ports in turn, or CLIENT KILL of one address would close all clients of the link.
func (c *conn) sidecarClient(state tls.ConnectionState) engine.Peer {
	peer := c.session.Peer()
	host, _, _ := net.SplitHostPort(peer.Addr) // it comes from a net.TCPAddr
	peer.Addr = net.JoinHostPort(host, strconv.FormatInt(c.session.ID()%streamPorts+1, 10))
	peer.TLS = channel.SidecarOnTLSPort(state)
	return peer
}
