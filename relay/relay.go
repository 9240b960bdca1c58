// Package relay serves a port that reaches one kind of node wherever it is: the primary, or a
// replica. A client that connects there is handed to this very node if it is one, and otherwise
// passed on to another over the channel between nodes, byte by byte.
//
// The folder has everything by which clients and nodes reach a primary, and nothing that executes commands. README.md
// describes its parts.
//
// While there is nobody to reach, new clients wait for a moment rather than use up their own
// patience. The requests of one that gives up are dropped (hangup.go). In a planned failover, a conversation continues with the next primary, from the first
// command that was not executed on. When the primary or the link to it is lost, the conversation
// is resumed if both sides support that (package resume), and otherwise ends. A node that a client is passed on to serves it
// and never passes it on again.
//
// The clients of one event loop share a link to each node (shared.go), unless the node is too old for that.
//
// A sidecar that is cut off from the primary sends new clients through another relay (detour.go). It may also log its
// clients in (login.go).
//
// A forwarded connection starts with the client's real address and the intended epoch. The engine decides
// whether to forward a command, and that decision is never inferred from a reply. An open transaction or a
// blocked command is carried to the next primary as commands to run again.
//
// # Shared budgets
//
// No budget of the relay closes an established connection, or drops a byte of its requests or replies.
//
//   - Clients (Config.Most, Config.MostPending): a further client gets an error, and is closed.
//   - Connections that look for the next primary (256): the others wait in turn.
//   - Unconfirmed requests and replies (64 MiB beyond 16 KiB per connection; budget.go). From 32 MiB on, replies are kept
//     as a hash. From 48 MiB on, a new large request waits in turn before its first byte is sent, and a pipeline is not
//     read while the node owes it a confirmation (pause.go). A connection that may not wait, or has waited in vain for
//     3 s, continues. Beyond 64 MiB, or 4 MiB of its own, it is not resumable until the node has caught up.
//   - Requests that are withheld from a quiet link count toward the same budget, and are sent when they exceed it.
//   - Receive windows of streams (64 MiB beyond 64 KiB per stream; package mux): a window does not grow, and its sender
//     waits for credit.
//   - A shared link's write queue (128 KiB, or 512 KiB within a machine, and 4 KiB per stream): a stream waits for the
//     next write.
//
// Apart from those, a connection holds at most one read in each direction. Until that is written, its source is not read.
package relay

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/cluster"
)

const (
	// Patience is how long an established connection waits for a primary: twice as long as an automatic move may take.
	// Nodes keep its replies for at least a minute.
	Patience = 30 * time.Second
	// shortPatience replaces it where waiting gains little: for a new client, which has no reply to lose, at a withdrawn
	// port, and for a request that breaks every link. A failover after a crash takes less.
	shortPatience = 10 * time.Second
	// tryEvery is the shortest pause after a node that was found did not take the client, and tryAtLeastEvery the longest.
	tryEvery        = 20 * time.Millisecond
	tryAtLeastEvery = time.Second
	// dialFor bounds one try to reach a node that shows no sign of life: it may have died a moment ago.
	dialFor = time.Second
	// moveFor bounds the return of unexecuted requests in a planned move. It is longer than the node allows itself.
	moveFor = 5 * time.Second
	// maxFullNodes is how many full nodes are tried for a new client that any node could serve. A full primary is tried once.
	maxFullNodes = 8
	// sayBuffer is how much of what a client says is sent at once without a loop.
	sayBuffer = 4 << 10
)

// Target is the node that a client is to reach.
type Target struct {
	Here  bool   // this one
	Addr  string // where it serves clients
	Key   string // by which the Dialer verifies it
	Epoch int64  // of the primary's term
	// Over waits until the node is not the one any more, or fails with ctx.
	Over func(ctx context.Context) error

	Shard int // with Config.Ports
	// Follow, unless it is nil, replaces Find and FindToResume for a client that this node has taken.
	Follow func(ctx context.Context) (Target, error)
	// Detour is nil for a node. Only Find may return another relay, and all of its nodes must then have a Follow.
	Detour *Detour
}

// Client is one that the relay has accepted, and where its conversation stands.
type Client struct {
	Conn  net.Conn // over TLS after the handshake
	TLS   bool
	State json.RawMessage // what it has set where it was served before
	Early []byte          // what it has said and was not executed

	lane   int       // its event loop and shared link
	done   bool      // it has said all that it will
	left   int64     // epoch of the primary that has moved it on
	outage time.Time // since when no resumable link has worked
	// inDoubt says that its last link has broken with requests that may have run.
	inDoubt bool
	// loggedIn is when Config.Login was last sent for it.
	loggedIn time.Time

	follow func(context.Context) (Target, error) // of its last Target
}

// Dialer opens a link to the node with a Target's Addr and Key.
type Dialer interface {
	DialForLoop(ctx context.Context, addr, key string) (*tlsconn.Conn, error)
}

// Config is what a relay needs.
type Config struct {
	Listener net.Listener // becomes the relay's own to close; nil: clients come by GoOn alone
	Reader   bool         // it reaches replicas
	Cluster  bool         // it reaches any node, in the cluster protocol
	Identity Dialer
	// DialLocal is tried before Identity for each shared link. nil: all links use TCP.
	DialLocal func(ctx context.Context, addr, key string) (*channel.Local, error)
	// Ports returns where a client reaches the shards. nil: this is not a sidecar for cluster clients.
	Ports func(*Client) *cluster.Ports
	// Login logs each new client in. It requires an Identity that verifies the nodes. nil: clients log in themselves.
	Login *Login
	// Reopen returns a new Listener after Withdraw. Both must come from Listen. nil: the port is never withdrawn.
	Reopen func() (net.Listener, error)
	// Find returns the node to reach. It waits for one until ctx ends.
	Find func(ctx context.Context) (Target, error)
	// FindToResume is Find for a connection whose link to the primary has broken. It returns this node like any other,
	// never as Here. nil: connections are not resumed.
	FindToResume func(ctx context.Context) (Target, error)
	Resumptions  *Resumptions // required with FindToResume
	// AwaitDetour waits until Find returns a Detour, or fails with ctx. nil: it never does.
	AwaitDetour func(ctx context.Context) error
	// Serve serves a client that was to reach this node; it does not wait. When the client has to go
	// on elsewhere it gives it back to GoOn.
	Serve func(r *Relay, c *Client)
	// Handshake agrees on TLS with a client that speaks it; nil: it is not served.
	Handshake func(nc net.Conn) (net.Conn, error)
	// Probe asks a node on behalf of a probe. It is required if Handshake accepts probes.
	Probe func(context.Context, channel.ProbeTarget, channel.ProbeQuestion) insight.ProbeAnswer
	// Plain tells whether clients may do without TLS.
	Plain bool
	// Most is how many clients may be passed on at the same time.
	Most func() int
	// MostPending is how many of those may be new, so that they count toward no node's maxclients yet; 0: all.
	MostPending int
	// NoLoops leaves all copying to the two goroutines of each client.
	NoLoops bool
	Logger  *slog.Logger

	slack time.Duration // added to dialFor and lingerTime by tests in real time, which may stall for longer
}

// Relay accepts clients until Close. It owns a goroutine for that, those of its event loops and shared links, and two for each
// client that is forwarded.
type Relay struct {
	cfg    Config
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	loops  loops

	gate      *gate // cfg.Listener, if the port can be withdrawn
	forwarded progress

	turns    chan struct{} // see reachInTurn
	advanced progress      // of those turns
	refusal  lastRefusal
	probes   atomic.Int32 // how many of conns are probes
	admitted atomic.Int32 // how many of conns a node has taken
	detoured atomic.Int32 // how many of those go through another relay
	failures failures

	mu        sync.Mutex
	conns     map[net.Conn]struct{} // nil: closed
	upstreams map[string]*upstream  // by key
	talking   map[*conversation]struct{}
}

// Start makes a relay.
func Start(cfg Config) *Relay {
	r := &Relay{cfg: cfg, conns: map[net.Conn]struct{}{}, upstreams: map[string]*upstream{}, talking: map[*conversation]struct{}{}}
	r.turns = make(chan struct{}, maxReaching)
	r.loops.lanes = max(1, runtime.GOMAXPROCS(0)/processorsPerLoop)
	r.ctx, r.cancel = context.WithCancel(context.Background())
	if cfg.Reopen != nil {
		r.gate = newGate(cfg)
		r.cfg.Listener = r.gate
	}
	if cfg.Listener != nil {
		r.wg.Go(r.accept)
	}
	return r
}

// Addr is where clients connect.
func (r *Relay) Addr() string { return r.cfg.Listener.Addr().String() }

func (r *Relay) accept() {
	for {
		nc, err := r.cfg.Listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			// Out of file descriptors, most likely: wait for some to be freed.
			r.cfg.Logger.Warn("accept", "err", err)
			if backoff.Sleep(r.ctx, 100*time.Millisecond) != nil {
				return
			}
			continue
		}
		r.run(nc, false, func() (*Client, error) { return r.receive(nc) })
	}
}

// run handles the client that arrive returns, in a goroutine, unless there are too many or the relay is closed.
// A client that has moved is not told why: it would take the error for a reply.
func (r *Relay) run(nc net.Conn, moved bool, arrive func() (*Client, error)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	limit := r.limitReached()
	full := limit != ""
	if full {
		r.failures.add(r.cfg.Logger, "addr", nc.RemoteAddr(), "err", channel.ErrFull, "limit", limit)
	}
	if r.conns == nil || full && moved {
		nc.Close()
		return
	}
	if full {
		turnAway(nc, channel.ErrFull.Error())
		return
	}
	r.conns[nc] = struct{}{}
	r.wg.Go(func() {
		c, err := arrive()
		if err == nil {
			err = r.converse(c)
		}
		// This precedes Serve, after which Close must leave the connection open and GoOn may register it again.
		r.mu.Lock()
		delete(r.conns, nc)
		r.mu.Unlock()
		if err != nil {
			nc.Close()
			r.cfg.Logger.Debug("a client is not passed on any more", "addr", nc.RemoteAddr(), "err", err)
			return
		}
		r.cfg.Serve(r, c)
	})
}

// turnAway tells a new client why it is not served. Before a TLS handshake it is no answer, and
// ends the conversation all the same.
func turnAway(nc net.Conn, why string) {
	// The socket buffer of a new connection takes this without blocking.
	_ = nc.SetWriteDeadline(time.Now().Add(time.Second))
	_, _ = io.WriteString(nc, "-ERR "+why+"\r\n")
	_ = nc.Close()
}

// GoOn takes back a client that this node has served and that has to go on elsewhere.
func (r *Relay) GoOn(c *Client) { r.run(c.Conn, true, func() (*Client, error) { return c, nil }) }

// Close ends the accepting and all conversations that are passed on, and waits. A nil Relay has
// nothing to close.
func (r *Relay) Close() error {
	if r == nil {
		return nil
	}
	var err error
	if r.cfg.Listener != nil {
		if err = r.cfg.Listener.Close(); errors.Is(err, net.ErrClosed) { // by Drain
			err = nil
		}
	}
	r.cancel()
	r.mu.Lock()
	for nc := range r.conns {
		nc.Close()
	}
	r.conns = nil
	r.mu.Unlock()
	r.wg.Wait()
	return errors.Join(err, r.loops.stop())
}

// receive finds out whether a client speaks TLS, by its first byte.
func (r *Relay) receive(nc net.Conn) (*Client, error) {
	first := make([]byte, 1)
	if _, err := io.ReadFull(nc, first); err != nil {
		return nil, err
	}
	switch overTLS := first[0] == channel.RecordHandshake; {
	case overTLS && r.cfg.Handshake == nil, !overTLS && !r.cfg.Plain:
		err := errors.New("the client uses TLS on a plain port, or the reverse")
		r.failures.add(r.cfg.Logger, "addr", nc.RemoteAddr(), "err", err)
		return nil, err
	case !overTLS:
		return &Client{Conn: nc, Early: first}, nil
	}
	served, err := r.cfg.Handshake(channel.Unread(nc, first))
	if errors.Is(err, tlsconn.ErrHandshake) {
		r.failures.add(r.cfg.Logger, "addr", nc.RemoteAddr(), "err", err)
	} else if t, ok := served.(*tlsconn.Conn); ok && err == nil && channel.IsProbe(t.ConnectionState()) {
		return nil, r.serveProbe(t)
	}
	return &Client{Conn: served, TLS: true}, err
}

// errEnded: the conversation is over, for a reason that is nobody's fault.
var errEnded = errors.New("the conversation has ended")

// converse lets a client talk to the node that it has come for, and to the next one when that
// has to go on elsewhere. It returns nil when this node is to serve it.
func (r *Relay) converse(c *Client) (err error) {
	c.lane = r.loops.nextLane()
	v := r.begin()
	defer r.end(v)
	admitted := false
	defer func() {
		if admitted {
			r.admitted.Add(-1)
		}
		if err != nil {
			c.Conn.Close() // pass may have replaced the one that run knows
		}
	}()
	for {
		link, err := r.reachUnlessGone(c)
		if err != nil {
			if c.State == nil && !errors.Is(err, errClientGone) {
				r.failures.add(r.cfg.Logger, "addr", c.Conn.RemoteAddr(), "err", err)
			}
			switch {
			case c.State != nil: // it would take an error for a reply
				if !errors.Is(err, errClientGone) {
					r.countClose(closeReason(err, false))
				}
			case isLoginError(err):
				r.refuseLogin(c, v, err)
			case errors.Is(err, channel.ErrFull):
				turnAway(c.Conn, channel.ErrFull.Error())
			case !c.TLS:
				turnAway(c.Conn, "there is no node to reach at the moment; try again")
			}
			return err
		}
		if link.up == nil {
			return nil
		}
		if !admitted {
			admitted = true
			r.admitted.Add(1)
		}
		if link.to.Detour != nil {
			return r.passOnDetour(c, v, link)
		}
		if link.resumable {
			if err := r.carry(c, v, link); err != nil {
				return err
			}
			continue
		}
		c.left = link.to.Epoch
		moved, err := r.pass(c, v, link.up, link.to)
		r.leave(link.to)
		if !moved || err != nil {
			return errors.Join(errEnded, err)
		}
	}
}
