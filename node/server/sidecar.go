package server

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"time"

	"github.com/redoubtdb/redoubt/node/auth/users"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/resume"
)

// Anyone who can connect as a client can connect as a sidecar. So its link is admitted and limited like a client's
// connection, and the server believes nothing in its hello that a node has not signed.

const errSidecarsDisabled = "sidecar relays are disabled: set sidecar-relays to yes on the nodes, or in the cluster's parameter group"

// Watch describes a sidecar's watch.
type Watch struct {
	TLS         bool // it has reached a TLS port
	OwnPort     bool // and not a forwarding port
	PrimaryPort bool // the forwarding port that leads to the primary
	Directory   bool // see channel.Passed
}

// fromSidecar reports whether the connection is a sidecar's link, or a stream of one.
func (c *conn) fromSidecar() bool { return channel.FromSidecar(c.peerState()) }

// readHello reads a link's hello. A sidecar's counts toward maxmemory-clients until it is complete.
func (c *conn) readHello(nc net.Conn, peer tls.ConnectionState) (channel.Passed, error) {
	if st := c.stream(); channel.FromSidecar(peer) && (st == nil || st.LineLength() == 0) {
		m := &metered{Conn: nc, c: c}
		defer func() { c.endGreeting(m.charged) }()
		nc = m
	}
	return channel.ReceiveFrom(nc, peer)
}

// metered charges what is read to a client's memory.
type metered struct {
	net.Conn
	c             *conn
	read, charged int64
}

func (m *metered) Read(b []byte) (int, error) {
	n, err := m.Conn.Read(b)
	if m.read += int64(n); m.read-m.charged >= smallBuffer {
		m.charged = m.c.chargeGreeting(m.charged, m.read-m.charged)
	}
	return n, err
}

// distrust returns what counts of a sidecar's hello, or why it is refused. seen is the link as this node sees it.
// A field that is not listed here has no effect.
func distrust(p channel.Passed, seen engine.Peer, enabled bool) (_ channel.Passed, refused string) {
	switch {
	case !enabled:
		return channel.Passed{}, errSidecarsDisabled
	case seen.Cluster && p.Ports == nil && !(p.Watch && p.Directory):
		return channel.Passed{}, channel.NeedsShardPorts
	case p.Epoch <= 0 && !p.Watch:
		return channel.Passed{}, "a relay without a key in etcd may only forward clients to the primary"
	}
	return channel.Passed{
		Client: seen.Addr, Local: seen.Local, TLS: seen.TLS,
		Epoch: p.Epoch, Watch: p.Watch, State: p.State, Resumable: p.Resumable, Resume: p.Resume, Shared: p.Shared,
		Directory: p.Directory, Ports: p.Ports, Shard: p.Shard, Login: p.Login,
	}, ""
}

// logInForSidecar answers the request for a new client that comes with a login. It fails if that is refused.
func (c *conn) logInForSidecar(t net.Conn, p channel.Passed, resumable bool) error {
	if !p.TLS || p.State != nil || p.Resume != nil {
		return errors.Join(channel.RefuseLogin(t, "ERR a relay may log in only a new client, and only on a TLS port"), io.EOF)
	}
	c.alone() // it verifies a signature, and may wait for a key
	err := c.session.LogInForRelay(c.srv.ctx, p.Login.User, p.Login.Token)
	if errors.Is(err, users.ErrUnknown) { // the relay tries again
		return errors.Join(channel.Answer(t, err.Error()), io.EOF)
	}
	if err != nil {
		return errors.Join(channel.RefuseLogin(t, err.Error()), io.EOF)
	}
	return channel.AnswerLoggedIn(t, resumable)
}

// checkShardClient returns why a sidecar's cluster client is not served here, or "".
func (s *Server) checkShardClient(p channel.Passed) (refused string) {
	switch err := p.Ports.Check(); {
	case err != nil:
		return err.Error()
	case !s.engine.Router.Enabled():
		return "this node is not in cluster mode"
	case p.Shard != s.engine.Router.Shard(): // shards in different etcd clusters can have the same epoch
		return channel.ErrNotPrimary.Error()
	}
	return ""
}

// serveWatch tells a sidecar about the shard until the connection ends. It counts as a client meanwhile.
func (c *conn) serveWatch(t *tlsConn, p channel.Passed) error {
	if _, err := c.quit(); err != nil {
		return err
	}
	return errors.Join(c.srv.nodes.Watch(c.srv.ctx, t, Watch{TLS: c.session.Peer().TLS, OwnPort: true, Directory: p.Directory}), io.EOF)
}

// referSidecar serves a sidecar that has reached a forwarding port, where it can only learn the nodes' own ports.
func (s *Server) referSidecar(t *tlsConn, primaryPort bool) error {
	if err := t.SetDeadline(time.Now().Add(s.handshake)); err != nil {
		return err
	}
	p, err := channel.ReceiveFrom(t, t.ConnectionState())
	switch {
	case err != nil:
		return err
	case s.protects(t.RemoteAddr()):
		return channel.Answer(t, errProtected)
	case !s.cfg.SidecarRelays.Load():
		return channel.Answer(t, errSidecarsDisabled)
	case s.ln.Cluster && !p.Directory:
		return channel.Answer(t, channel.NeedsShardPorts)
	case !p.Watch:
		return channel.Answer(t, "this is not the node's own port")
	}
	return s.nodes.Watch(s.ctx, t, Watch{TLS: s.ln.Files != nil, PrimaryPort: primaryPort, Directory: p.Directory})
}

// encodeState returns what the client's carrier takes to the next primary.
func (c *conn) encodeState(st engine.State) (json.RawMessage, error) {
	state, err := json.Marshal(st)
	if err != nil || !c.fromSidecar() {
		return state, err
	}
	if state, err = c.srv.engine.LoginKey.SealState(state, c.srv.engine.Clock.Now()); len(state) > channel.MaxSidecarState {
		return nil, engine.Refusal(resume.TooLarge)
	}
	return state, err
}

// carriedState returns the engine.State of a hello, if it has one.
func (c *conn) carriedState(p channel.Passed) (json.RawMessage, error) {
	if len(p.State) == 0 || !c.fromSidecar() {
		return p.State, nil
	}
	state, err := c.srv.engine.LoginKey.UnsealState(p.State, c.srv.engine.Clock.Now())
	if err != nil {
		return nil, errors.Join(err, engine.Refusal(resume.Denied))
	}
	return state, nil
}

// moveLimit is how many bytes the node reads from the link to return them in a planned failover.
func (c *conn) moveLimit() int {
	if c.fromSidecar() && !c.session.Authenticated() {
		return strangerAhead
	}
	return moveMost
}
