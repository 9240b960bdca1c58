package server

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// Clients that do not come by the node's own port: they have reached the primary port or the
// readers' port of this node or of another one, which passes them on over the channel between
// nodes. When a planned hand-over begins, those who came to the primary stop where they are: what
// runs is answered, what has not run goes to the next primary with what they have set (move.go).
//
// Clients that were told by a Sentinel where the primary is do come by the node's own port. Some never
// look for it again while their connection lasts. So where Config.Moved is set, a client is forwarded
// at its first command that needs the primary; see engine.Affinity.

// Nodes are the other nodes of the shard, as far as they pass clients on.
type Nodes struct {
	Accepting *tls.Config            // of the channel
	Key       string                 // this node's key of the channel
	Knows     func(key string) bool  // whether Accepting accepts a key
	IsNode    func(key string) bool  // whether a key is that of a node, rather than a relay or an observer
	Leads     func(epoch int64) bool // whether this node leads the term; 0: any
	Elected   func() bool            // whether it has won a term that is not over, begun or not
	Begin     func(epoch int64)      // waits a moment for a term that this node has won, to begin
	// LocalLinks opens a Unix socket for the relays of this host.
	LocalLinks bool
	// Report answers who has a key of the channel, or refuses to.
	Report func(key string, q insight.Question) (insight.Report, error)
	// Observes tells whether a key of the channel is an observer's.
	Observes func(key string) bool
	// RefusesCluster returns why a client of a relay's cluster endpoint is not served, or "".
	RefusesCluster func(overTLS bool) string
	// Fanout returns what serves the FT requests of the process with a key of the channel; nil: it may send none.
	Fanout func(key string) func(context.Context, net.Conn) error
	// Watch answers channel.Passed.Watch until ctx or the connection ends.
	Watch func(ctx context.Context, nc net.Conn, w Watch) error
}

// Arrival says what a client has come for.
type Arrival struct {
	Primary bool // to the primary, wherever it is: the conversation does not go on here when this node is not it any more
	Reader  bool // to read from a replica, without READONLY
	Cluster bool // to a cluster port, where it stays
	// State is what it has set elsewhere, Early what it has said before it came here.
	State json.RawMessage
	Early []byte
	// Moved takes the client back, with the same, when it has to go on elsewhere.
	Moved func(nc net.Conn, state json.RawMessage, early []byte)

	// Of a connection of the channel that was screened: its request, and the part of the reserve that it may use.
	request *channel.Passed
	class   linkClass
}

// errMoved ends conversations with the primary when it is elsewhere, so that the client connects
// again and lands right.
var errMoved = errors.New("node: this node is no longer the primary")

// Serve serves a client that has reached another port of this node. One that speaks TLS comes
// from Handshake.
func (s *Server) Serve(nc net.Conn, a Arrival) {
	s.keepAlive(nc)
	if !s.receive(nc, a) {
		s.turnAway(nc, a, errMaxClients)
	}
}

// receive lets a client in, or refuses it in protected mode. If the node is full, it returns false and
// leaves the connection to the caller.
func (s *Server) receive(nc net.Conn, a Arrival) bool {
	if s.protects(nc.RemoteAddr()) {
		s.turnAway(nc, a, errProtected)
		return true
	}
	return s.welcome(nc, a)
}

// arrive notes what the client has come for.
func (c *conn) arrive(a Arrival) error {
	if a.Reader {
		c.session.SetAffinity(engine.AnyReplica)
	} else {
		c.session.SetAffinity(engine.ThePrimary)
	}
	if len(a.State) > 0 {
		if a.Reader { // unlike a primary, this node may not know the shard's level yet
			return errors.New("a client of the reader port never moves")
		}
		var st engine.State
		if err := json.Unmarshal(a.State, &st); err != nil {
			return fmt.Errorf("restore the client's session: %w", err)
		}
		if err := c.session.Continue(st, c.carrier()); err != nil {
			return err
		}
	}
	c.forPrimary.Store(a.Primary)
	// Looked at after that: the term may have ended before the client was one of those who end
	// with it.
	if a.Primary && !c.srv.nodes.Leads(0) && !c.mustMove() {
		return errMoved
	}
	return nil
}

// portableID returns a client id that no other node gives out, so that the client can keep it when it
// moves: the time in microseconds, made unique.
func (s *Server) portableID() int64 {
	for {
		last := s.lastPortableID.Load()
		if id := max(last+1, time.Now().UnixMicro()); s.lastPortableID.CompareAndSwap(last, id) {
			return id
		}
	}
}

// meet finds out whether it is a node that has connected to the port of clients, by the first
// bytes that it has sent, and then whom it brings.
func (c *conn) meet() error {
	if c.srv.nodes.Accepting == nil || c.early != nil || c.forwarded || c.tls() != nil || !c.rd.StartsWith(channel.RecordHandshake) {
		if c.srv.onlyFeeds.Load() {
			return net.ErrClosed
		}
		return nil
	}
	c.alone()
	hello := c.rd.Take()
	if channel.BeginsProbe(hello) {
		return c.becomeProbe(hello)
	}
	t := newTLSConn(channel.Unread(c.nc, hello), channel.OnPlainPort(c.srv.nodes.Accepting), c.srv.handshakes)
	if err := c.handshake(t, c.srv.handshake); err != nil {
		return err
	}
	t.Rebind(newAtOnce(c.nc))
	c.nc = t
	if err := c.receivePassed(t); err != nil {
		return err
	}
	return c.fill()
}

// receivePassed takes a client that another node passes on.
func (c *conn) receivePassed(t *tlsConn) error {
	if err := t.SetDeadline(time.Now().Add(c.srv.handshake)); err != nil {
		return err
	}
	p, err := c.readHello(t, t.ConnectionState())
	if err != nil {
		return err
	}
	return c.servePassed(t, p)
}

// servePassed answers the request with which a connection of the channel begins.
func (c *conn) servePassed(t *tlsConn, p channel.Passed) error {
	if c.srv.onlyFeeds.Load() && !p.Feed {
		return net.ErrClosed
	}
	if err := t.SetDeadline(time.Now().Add(c.srv.handshake)); err != nil {
		return err
	}
	if c.fromSidecar() {
		var refused string
		if p, refused = distrust(p, c.session.Peer(), c.srv.cfg.SidecarRelays.Load()); refused != "" {
			return errors.Join(channel.Answer(t, refused), io.EOF)
		}
	}
	if (p.Feed || p.Messages != 0) && !c.srv.nodes.IsNode(channel.PeerKey(t.ConnectionState())) {
		return errors.Join(channel.Answer(t, "only nodes may receive messages without a login"), io.EOF)
	}
	if p.Observe || p.Feed || p.Search || p.Messages != 0 { // none of them sends commands
		if _, err := c.quit(); err != nil {
			return err
		}
	}
	switch {
	case p.Watch:
		return c.serveWatch(t, p)
	case p.Observe:
		return c.beObserved(t)
	case p.Import:
		return c.serveImporter(t, p.Actor)
	case p.Tool:
		return c.serveTool(t)
	case p.Feed:
		return c.beFed(t, p)
	case p.Search:
		return c.serveFanout(t)
	case p.Messages != 0:
		return c.beTold(t, p)
	case p.Shared && c.srv.admitShared(c.fromSidecar()):
		return c.serveShared(t)
	}
	return c.serveForwarded(t, p)
}

// serveForwarded answers the request for a client, which has come on a link of its own or on a stream.
func (c *conn) serveForwarded(t net.Conn, p channel.Passed) error {
	refused := c.srv.judgePassed(p)
	resumable := refused == "" && p.Resumable && !p.Reader && !p.Cluster && c.srv.cfg.ResumeConnections.Load()
	peer := engine.Peer{Addr: p.Client, Local: p.Local, TLS: p.TLS, Cluster: p.Cluster || p.Ports != nil, Ports: p.Ports}
	if refused == "" {
		c.session.ComesFrom(peer, c.srv.portableID())
	}

	var err error
	switch {
	case refused == "" && p.Login != nil:
		err = c.logInForSidecar(t, p, resumable)
	case resumable:
		err = channel.AnswerResumable(t)
	default:
		err = channel.Answer(t, refused)
	}
	if err := errors.Join(err, t.SetDeadline(time.Time{})); err != nil {
		return err
	}
	if refused != "" || p.Resume != nil && !resumable {
		return io.EOF
	}
	c.forwarded = true
	c.moved = nil // it is the other node that takes it back
	if resumable {
		c.out.speak(t, c.loop)
		return c.serveResumable(p)
	}
	c.out.speak(&channel.Framed{Conn: t}, c.loop)
	if p.Cluster {
		c.session.SetAffinity(engine.ThisNode)
		return nil
	}
	// Only now: a subscriber is sent messages at once, and a session that cannot continue here must be
	// closed, whereas the other node retries after a refusal.
	state, err := c.carriedState(p)
	if err != nil {
		return err
	}
	return c.arrive(Arrival{Primary: !p.Reader, Reader: p.Reader, State: state})
}

// judgePassed returns why a client is not served here; "": it is.
func (s *Server) judgePassed(p channel.Passed) (refused string) {
	addr, err := net.ResolveTCPAddr("tcp", p.Client)
	switch {
	case err != nil:
		return "the client's address: " + err.Error()
	case s.protects(addr):
		return errProtected
	case p.Ports != nil && (p.Cluster || p.Reader):
		return "a client with the shards' ports must follow the primary"
	case p.Ports != nil:
		if refused := s.checkShardClient(p); refused != "" {
			return refused
		}
	case p.Cluster:
		return s.nodes.RefusesCluster(p.TLS)
	}
	if p.Reader {
		return ""
	}
	if s.nodes.Begin(p.Epoch); !s.nodes.Leads(p.Epoch) || s.Moving() {
		return channel.ErrNotPrimary.Error()
	}
	return ""
}
