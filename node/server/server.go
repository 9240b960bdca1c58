package server

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// Server accepts clients and runs their connections. It owns a goroutine for
// accepting, those of its event loops, and one or two for each connection that has none; Close ends them all.
type Server struct {
	Stats Stats

	engine    *engine.Engine
	cfg       *Settings
	log       *slog.Logger
	ln        Listeners
	nodes     Nodes
	loopCount int
	moved     func(nc net.Conn, state json.RawMessage, early []byte) // see Config
	handshake time.Duration                                          // how long one may take

	nextID         atomic.Int64
	lastPortableID atomic.Int64
	ctx            context.Context
	cancel         context.CancelFunc
	wg             sync.WaitGroup

	screener    *screener
	shortage    fileShortage
	sharedLinks atomic.Int64

	onlyFeeds atomic.Bool // see Drain

	memory  *flow.Budget
	evictor evictor
	moving  atomic.Bool   // see MoveOn
	terms   atomic.Uint64 // how often the node has become the primary
	warned  atomic.Int64  // Unix seconds of the last warnCrossProtocol

	warnedLogin atomic.Int64 // Unix seconds of the last refused login that was logged
	warnedDrop  atomic.Int64 // and of the last noteDroppedWrite
	greetings   atomic.Int64 // see chargeGreeting

	handshakes chan struct{} // slots of those that compute
	warnedTLS  atomic.Int64  // Unix seconds of the last handshakeFailed that was logged

	loops   []*loop // none: each connection has a goroutine
	watcher watcher
	driving sync.WaitGroup

	mu       sync.Mutex
	conns    map[*conn]struct{}
	admitted [linkClasses]int // connections, by what they count toward
	local    string           // the address that the last client has reached
	closed   bool
}

// Config is what a server needs. Listeners become its own to close.
type Config struct {
	Settings  *Settings
	Listeners Listeners
	Handshake time.Duration // how long a client may take for that of TLS
	Nodes     Nodes
	Loops     int // event loops; 0: each connection has a goroutine, as on systems other than Linux
	// Moved takes clients of the node's own ports that want what only the primary does, as
	// Arrival.Moved does; nil: they are told so.
	Moved  func(nc net.Conn, state json.RawMessage, early []byte)
	Logger *slog.Logger
}

// New makes a server of an engine's clients.
func New(e *engine.Engine, cfg Config) *Server {
	ctx, cancel := context.WithCancel(context.Background())
	s := &Server{
		engine: e, cfg: cfg.Settings, log: cfg.Logger, ln: cfg.Listeners, nodes: cfg.Nodes, loopCount: cfg.Loops, moved: cfg.Moved, handshake: cfg.Handshake,
		ctx: ctx, cancel: cancel, conns: map[*conn]struct{}{},
		handshakes: handshakeSlots(),
	}
	s.screener = newScreener(s)
	s.evictor.srv = s
	s.memory = flow.NewBudget(s.cfg.ClientMemory, s.evictor.arm)
	e.Flow.Memory = s.memory
	e.Limits.Replies, e.Limits.Requests = s.cfg.replyBounds, s.cfg.requestBounds
	return s
}

// Start accepts connections until Close.
func (s *Server) Start() {
	s.startLoops()
	s.wg.Go(s.maintainLinks)
	plain := func(nc net.Conn) net.Conn { return nc }
	secure := func(nc net.Conn) net.Conn { return newTLSConn(nc, s.ln.Files.Config(), s.handshakes) }
	start := func(ln net.Listener, wrap func(net.Conn) net.Conn, cluster bool) {
		if ln == nil {
			return
		}
		a := Arrival{Moved: s.moved}
		if cluster {
			a = Arrival{Cluster: true} // its clients are redirected, never forwarded
		}
		s.wg.Go(func() {
			s.accept(ln, func(nc net.Conn) {
				s.keepAlive(nc)
				if nc = wrap(nc); !s.receive(nc, a) {
					s.screener.start(nc, a)
				}
			})
		})
	}
	start(s.ln.Plain, plain, s.ln.Cluster)
	start(s.ln.TLS, secure, s.ln.Cluster)
	start(s.ln.ClusterPlain, plain, true)
	start(s.ln.ClusterTLS, secure, true)
	if s.nodes.LocalLinks {
		s.listenLocally()
	}
}

// accept runs one listener. The handshake of TLS is left to the connection's own
// goroutine: whoever takes long over it holds up nobody.
func (s *Server) accept(ln net.Listener, take func(net.Conn)) {
	pause := 5 * time.Millisecond
	for {
		nc, err := ln.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			// Out of file descriptors, most likely: wait for some to be freed.
			s.log.Warn("accept", "err", err)
			s.shortage.note(err, time.Now())
			select {
			case <-time.After(pause):
			case <-s.ctx.Done():
				return
			}
			pause = min(2*pause, time.Second)
			continue
		}
		pause = 5 * time.Millisecond
		take(nc)
	}
}

// keepAlive finds out about clients that have gone without a word.
func (s *Server) keepAlive(nc net.Conn) {
	if tcp, ok := nc.(*net.TCPConn); ok {
		keepAlive := time.Duration(s.cfg.TCPKeepAlive.Load()) * time.Second
		tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: keepAlive > 0, Idle: keepAlive, Interval: keepAlive / 3, Count: 3})
	}
}

const errMaxClients = "ERR max number of clients reached"

// turnAway tells a client why it is not let in. Before its TLS handshake it is only closed.
// So is a client that has moved, which would take the error for a reply.
func (s *Server) turnAway(nc net.Conn, a Arrival, why string) {
	s.Stats.Rejected.Add(1)
	if t, overTLS := nc.(*tlsConn); a.State == nil && (!overTLS || t.ConnectionState().HandshakeComplete) {
		writeRefusal(nc, why)
	}
	nc.Close()
}

// writeRefusal sends an error reply. The socket buffer of a new connection takes it without blocking.
func writeRefusal(nc net.Conn, why string) {
	nc.SetWriteDeadline(time.Now().Add(time.Second))
	nc.Write([]byte("-" + why + "\r\n"))
}

// welcome starts a connection; false when there are as many as there may be.
func (s *Server) welcome(nc net.Conn, a Arrival) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		nc.Close()
		return true
	}
	class, ok := s.admit(a.class)
	if !ok {
		return false
	}
	s.Stats.countConnection()
	c := &conn{srv: s, class: class, rd: resp.NewReader(s.cfg.limits(true))}
	nc = s.adopt(c, nc)
	c.nc = nc
	_, overTLS := nc.(*tlsConn)
	peer := engine.Peer{Addr: nc.RemoteAddr().String(), Local: s.localName(nc), TLS: overTLS, Cluster: a.Cluster}
	id := s.nextID.Add(1)
	if a.Moved != nil {
		id = s.portableID()
	}
	c.session = s.engine.NewSession(id, peer, c)
	c.mem.Open(s.memory)
	c.session.WaitIn(&c.mem)
	c.out = newOutput(nc, c)
	c.out.loop = c.loop
	c.rd.SetAuthenticated(c.session.Authenticated())
	c.weigh()
	s.conns[c] = struct{}{}
	s.wg.Add(1)
	if c.unopened = c.stream() != nil && c.loop != nil; c.unopened {
		c.watched.Post()
	} else {
		go s.run(c, a)
	}
	return true
}

// localName is the address that a client has reached: one string for all who reach the same in a row. s.mu is held.
func (s *Server) localName(nc net.Conn) string {
	if name := nc.LocalAddr().String(); name != s.local {
		s.local = name
	}
	return s.local
}

// run begins to serve a connection.
func (s *Server) run(c *conn, a Arrival) {
	err := error(nil)
	c.early, c.moved = a.Early, a.Moved
	switch {
	case a.Primary || a.Reader:
		err = c.arrive(a)
	case a.Moved != nil && s.nodes.Elected():
		c.session.SetAffinity(engine.SentinelPrimary)
	case a.Moved != nil:
		c.session.SetAffinity(engine.SentinelReplica)
	}
	if t := c.tls(); a.request != nil {
		err = c.servePassed(t, *a.request)
	} else if st := c.stream(); st != nil {
		err = c.receiveStream(st)
	} else if err == nil && t != nil && !t.ConnectionState().HandshakeComplete {
		if err = c.handshakeUnlessProbe(t); err == nil && channel.IsLink(t.ConnectionState()) {
			err = c.receivePassed(t)
		}
	}
	if err != nil {
		c.end(err)
		return
	}
	c.finish(c.converse(c.fill()))
}

// finish ends a connection whose conversation is over because of err, unless its client is left to a loop.
func (c *conn) finish(err error) {
	if err == errParked {
		return
	}
	if endOfInput(err) {
		c.out.finish(halfCloseGrace)
	}
	if l := c.link(); l != nil {
		l.end(err)
	}
	if c.onward == nil {
		c.farewell()
	}
	c.end(err)
}

// endOfInput reports whether the client has closed its sending side. It may still be reading.
func endOfInput(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) }

// end ends a connection.
func (c *conn) end(err error) {
	s := c.srv
	defer s.wg.Done()
	err = errors.Join(err, c.out.over()) // who reads when it is cut only finds the connection closed
	switch {
	case errors.Is(err, errHandshake):
		s.handshakeFailed(c, err)
	case errors.Is(err, engine.ErrLoginRefused) && mayWarn(&s.warnedLogin):
		s.log.Warn("closed a connection that moved here; further cases are logged once a minute", "addr", c.session.Peer().Addr, "via", c.nc.RemoteAddr(), "err", err)
	case errors.Is(err, errOutputLimit):
		s.Stats.OutputLimitCuts.Add(1)
	case errors.Is(err, resp.ErrQueryBufferLimit):
		s.Stats.QueryLimitCuts.Add(1)
	}
	if limit := limitOf(err); limit != "" && c.out.owesWrite() {
		s.noteDroppedWrite(c, limit)
	}
	c.stopWaitingForInput()
	c.session.StopWaiting()
	c.rd = nil
	if c.onward != nil {
		c.out.detach()
	} else {
		c.out.close()
	}
	s.mu.Lock()
	delete(s.conns, c)
	s.mu.Unlock()
	if c.class == notReserved {
		s.release(c.class)
	} else {
		defer s.release(c.class) // a link keeps its place during onward
	}
	if l := c.link(); l != nil {
		s.engine.Resumables.End(&l.resumable)
	}
	c.session.End()
	c.mem.Close()
	if c.onward != nil {
		c.alone()
		c.onward()
	}
	s.log.Debug("connection closed", "id", c.session.ID(), "addr", c.nc.RemoteAddr(), "why", err)
}

// warnEvery is how often, in seconds, a log line that clients can cause is
// written.
const warnEvery = 60

// mayWarn reports whether such a line is due, and if so sets warned to the current time.
func mayWarn(warned *atomic.Int64) bool {
	now, last := time.Now().Unix(), warned.Load()
	return now-last >= warnEvery && warned.CompareAndSwap(last, now)
}

// warnCrossProtocol logs that c sent HTTP; at most once a minute, as Redis does.
func (s *Server) warnCrossProtocol(c *conn) {
	if mayWarn(&s.warned) {
		s.log.Warn("possible cross-protocol attack, closing the connection", "addr", c.nc.RemoteAddr())
	}
}

// each calls fn for every connection.
func (s *Server) each(fn func(*conn)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		fn(c)
	}
}

// Sessions are those of all connections.
func (s *Server) Sessions(yield func(*engine.Session) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if !yield(c.session) {
			return
		}
	}
}

// LimitsChanged makes connections read by the present limits of the protocol.
func (s *Server) LimitsChanged() { s.each(func(c *conn) { c.newLimits.Store(true) }) }

// Clients is the number of connections that count toward maxclients.
func (s *Server) Clients() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.admitted[notReserved]
}

// Close stops accepting, ends every connection and waits.
func (s *Server) Close() error {
	s.mu.Lock()
	already := s.closed
	s.closed = true
	for c := range s.conns {
		c.out.end(net.ErrClosed)
	}
	s.mu.Unlock()
	var err error
	if !already {
		s.cancel()
		err = s.ln.Close()
	}
	s.wg.Wait()
	s.evictor.stop()
	if !already {
		s.stopLoops()
	}
	return err
}
