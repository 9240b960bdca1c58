package sentinel

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
)

// Config is what a server needs.
type Config struct {
	Name    string // of the cluster, by which clients ask
	NodeID  string // of the node that is asked
	Cluster Cluster

	Listener net.Listener       // becomes the server's own to close
	TLS      func() *tls.Config // for a new connection; nil: TLS is not served
	Plain    bool               // whether clients may do without TLS

	Lease      time.Duration // after which a primary that is gone is known to be
	Version    string        // of Redis, as INFO tells it
	MaxClients int           // default 4096
	Handshake  time.Duration // how long a client may take for that of TLS
	Idle       time.Duration // after which a client that is not subscribed is left; default 10 minutes
	Logger     *slog.Logger
}

// Server accepts clients and answers them. It owns a goroutine for accepting, one for events and
// one or two a client; Close ends them all.
type Server struct {
	cfg     Config
	began   time.Time
	slots   tlsconn.Slots
	changed chan struct{}
	since   atomic.Int64 // Unix ms when the primary became another one, or none
	nextID  atomic.Int64

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu          sync.Mutex
	conns       map[*conn]struct{}
	subscribers map[*conn]struct{}
	news        chan struct{} // closed when a View may be another one
	accepted    uint64
	closed      bool
}

// Start serves until Close.
func Start(cfg Config) *Server {
	if cfg.MaxClients <= 0 {
		cfg.MaxClients = 4096
	}
	if cfg.Idle <= 0 {
		cfg.Idle = 10 * time.Minute
	}
	s := &Server{
		cfg: cfg, began: time.Now(), slots: tlsconn.NewSlots(), changed: make(chan struct{}, 1),
		conns: map[*conn]struct{}{}, subscribers: map[*conn]struct{}{}, news: make(chan struct{}),
	}
	s.since.Store(s.began.UnixMilli())
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.Changed()
	s.wg.Go(s.tellChanges)
	s.wg.Go(s.accept)
	return s
}

// Addr is where clients are accepted.
func (s *Server) Addr() string { return s.cfg.Listener.Addr().String() }

// Changed says that a View may be another one now. It does not wait. A nil Server has nobody to
// tell.
func (s *Server) Changed() {
	if s == nil {
		return
	}
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// settle is how long after a switch subscribers hear of replicas. node-redis begins anew with each event about
// them, and would add that to the pause of the hand-over.
const settle = 250 * time.Millisecond

// tellChanges tells subscribers what has changed.
func (s *Server) tellChanges() {
	h := history{name: s.cfg.Name, self: s.cfg.NodeID}
	var (
		leads   string
		later   []event // after a switch
		settled <-chan time.Time
	)
	tellLater := func() {
		for _, e := range later {
			s.publish(e)
		}
		later, settled = nil, nil
	}
	for {
		select {
		case <-s.changed:
		case <-settled:
			tellLater()
			continue
		case <-s.ctx.Done():
			return
		}
		s.mu.Lock()
		close(s.news)
		s.news = make(chan struct{})
		s.mu.Unlock()
		v := s.cfg.Cluster.View()
		now := ""
		if v.Primary != nil {
			now = v.Primary.ID
		}
		if now != leads {
			leads = now
			s.since.Store(time.Now().UnixMilli())
		}
		for _, e := range h.next(v) {
			switch {
			case e.channel == switched:
				tellLater()
				s.publish(e)
				settled = time.After(settle)
			case settled != nil:
				later = append(later, e)
			default:
				s.publish(e)
			}
		}
	}
}

// publish hands an event to all who may want it. Who does not keep up is cut.
func (s *Server) publish(e event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.subscribers {
		select {
		case c.events <- e:
		default:
			c.nc.Close()
		}
	}
}

func (s *Server) accept() {
	for {
		nc, err := s.cfg.Listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			// Out of file descriptors, most likely: wait for some to be freed.
			s.cfg.Logger.Warn("accept", "err", err)
			select {
			case <-time.After(100 * time.Millisecond):
			case <-s.ctx.Done():
				return
			}
		case !s.welcome(nc):
			if s.cfg.Plain {
				// The socket buffer of a new connection takes this without blocking.
				_ = nc.SetWriteDeadline(time.Now().Add(time.Second))
				_, _ = nc.Write([]byte("-ERR max number of clients reached\r\n"))
			}
			nc.Close()
		}
	}
}

// welcome starts a connection; false when there are as many as there may be.
func (s *Server) welcome(nc net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.conns) >= s.cfg.MaxClients {
		return false
	}
	s.accepted++
	c := newConn(s, nc)
	s.conns[c] = struct{}{}
	s.wg.Go(func() {
		err := c.serve()
		s.mu.Lock()
		delete(s.conns, c)
		if _, ok := s.subscribers[c]; ok {
			delete(s.subscribers, c)
			close(c.events)
		}
		s.mu.Unlock()
		c.nc.Close()
		s.cfg.Logger.Debug("sentinel's connection closed", "addr", nc.RemoteAddr(), "why", err)
	})
	return true
}

// subscribe lets a connection hear of events from now on.
func (s *Server) subscribe(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.events != nil {
		return
	}
	c.events = make(chan event, maxWaiting)
	s.subscribers[c] = struct{}{}
	s.wg.Go(c.deliver)
}

// clients is how many there are, and how many there have been.
func (s *Server) clients() (now int, all uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns), s.accepted
}

// Close stops accepting, ends every connection and waits. It is idempotent, and a nil Server has
// nothing to close.
func (s *Server) Close() error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	already := s.closed
	s.closed = true
	for c := range s.conns {
		c.nc.Close()
	}
	s.mu.Unlock()
	var err error
	if !already {
		s.cancel()
		err = s.cfg.Listener.Close()
	}
	s.wg.Wait()
	return err
}
