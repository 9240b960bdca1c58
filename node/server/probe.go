package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// A probe (see package channel) stops being a client with its first packet. From then on it has no session and no share
// of maxclients, but a place in a stage of the screener, whether or not the node is full.

const (
	maxProbes = 8
	// probePatience is how long a probe waits for the engine. It is less than the caller waits for the answer.
	probePatience = 2 * time.Second
)

var errProbe = errors.New("node: the connection is a probe")

// probeDetector fails its first read if that returns a probe's hello, which it keeps.
type probeDetector struct {
	atOnce
	checked bool
	hello   []byte
}

// NetConn returns the wrapped connection.
func (d *probeDetector) NetConn() net.Conn { return d.atOnce }

func (d *probeDetector) Read(b []byte) (int, error) {
	n, err := d.atOnce.Read(b)
	if !d.checked && channel.BeginsProbe(b[:n]) {
		d.hello = slices.Clone(b[:n])
		return 0, errProbe
	}
	d.checked = true
	return n, err
}

// handshakeUnlessProbe runs the handshake of a connection to a TLS port.
func (c *conn) handshakeUnlessProbe(t *tlsConn) error {
	d := &probeDetector{atOnce: newAtOnce(t.Socket()), checked: c.srv.nodes.Accepting == nil}
	t.Rebind(d)
	err := c.handshake(t, c.srv.handshake)
	if t.Rebind(d.atOnce); d.hello != nil {
		return c.becomeProbe(d.hello)
	}
	return err
}

// becomeProbe ends the connection as a client's. It waits for its place before that, so the number that wait is bounded.
func (c *conn) becomeProbe(hello []byte) error {
	nc, err := c.quit()
	if err != nil {
		return err
	}
	t, tlsPort := nc.(*tlsConn)
	if tlsPort {
		nc = t.Socket()
	}
	s, probes := c.srv, &c.srv.screener.probes
	s.Stats.countedAhead.Add(1)
	probes.enter()
	c.onward = func() {
		defer probes.leave()
		s.serveProbe(&screened{Conn: nc, stage: probes, waitsBefore: probes.waitsEnded.Load()}, hello, tlsPort)
	}
	return errMoved
}

// serveProbe answers a probe, and closes its connection.
func (s *Server) serveProbe(c *screened, hello []byte, tlsPort bool) {
	defer c.Close()
	defer context.AfterFunc(s.ctx, func() { c.Close() })()
	var clients *tls.Config
	if tlsPort {
		clients = s.ln.Files.Config()
	}
	t := newTLSConn(channel.Unread(c, hello), channel.ForProbes(s.nodes.Accepting, clients), s.handshakes)
	if t.Agree(s.handshake, nil) != nil || t.SetWriteDeadline(time.Now().Add(s.handshake)) != nil {
		return
	}
	// The caller reports a failure.
	_ = channel.AnswerProbe(t, func(q channel.ProbeQuestion) insight.ProbeAnswer {
		return s.answerProbe(channel.PeerKey(t.ConnectionState()), q)
	})
}

// answerProbe answers the process that has proved a key.
func (s *Server) answerProbe(key string, q channel.ProbeQuestion) (a insight.ProbeAnswer) {
	switch relayed := q.Client != nil; {
	case relayed && !s.nodes.Knows(key):
		a.Verdict = insight.Verdict{Outcome: insight.Unreachable, Detail: "the node does not know the relay's key"}
	case relayed && !s.nodes.Observes(q.For), !relayed && !s.nodes.Observes(key):
		a.Verdict, a.Stranger = insight.Verdict{Outcome: insight.Unknown, Detail: "unknown observer key"}, true
	default:
		a.Verdict = s.verdictFor(q.Client)
	}
	return a
}

// verdictFor takes a client through the steps of admission. forwarded is nil for a client of the node's own port.
func (s *Server) verdictFor(forwarded *channel.Passed) insight.Verdict {
	v := s.ClientVerdict()
	if v.Outcome.Fails() {
		return v
	}
	if forwarded != nil {
		switch refused := s.judgePassed(*forwarded); {
		case refused == channel.ErrNotPrimary.Error():
			return insight.Verdict{Outcome: insight.NoPrimary, Detail: refused}
		case refused != "":
			return insight.Verdict{Outcome: insight.Unreachable, Detail: refused}
		case forwarded.Cluster || forwarded.Reader: // it does not write here
			return v
		}
	}
	return s.WriteVerdict(probePatience)
}

// leastHelloReply is less than the size of any reply to HELLO, with which clients begin.
const leastHelloReply = 128

// WriteVerdict is that of the engine, unless a client would be disconnected before its first write.
func (s *Server) WriteVerdict(patience time.Duration) insight.Verdict {
	if hard := s.cfg.outputLimit(ClassNormal).Hard; 0 < hard && hard < leastHelloReply {
		return insight.Verdict{Outcome: insight.Refused, Detail: fmt.Sprintf("client-output-buffer-limit disconnects every client whose reply exceeds %d B", hard)}
	}
	return engine.WriteVerdict(s.engine, patience)
}

// ClientVerdict returns whether there is room for another client.
func (s *Server) ClientVerdict() insight.Verdict {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.hasRoom() {
		return insight.Verdict{Outcome: insight.MaxClients, Detail: errMaxClients}
	}
	return insight.Verdict{Outcome: insight.Accepted}
}
