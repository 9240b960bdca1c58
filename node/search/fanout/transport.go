package fanout

import (
	"context"
	"encoding/gob"
	"errors"
	"io"
	"slices"
	"sync"
	"time"
)

// A connection carries one request at a time, and then the frames of its response, all encoded with gob.

const (
	// A node that works on a request sends an empty frame every heartbeat. So a long search is told from a dead node,
	// and the node notices when the coordinator has gone.
	heartbeat  = 500 * time.Millisecond
	maxSilence = 6 * heartbeat
	// maxStall is how long a response waits for a coordinator that is reading other shards.
	maxStall = 10 * time.Minute

	maxIdleTime  = time.Minute // the serving node waits twice as long
	maxIdleConns = 16          // to one node
)

type frame struct {
	Part  *Part
	Last  bool
	Error string // with Last
	Retry bool   // the error is Unavailable
}

// Conn is a connection to a peer, such as a net.Conn.
type Conn interface {
	io.ReadWriteCloser
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
}

type conn struct {
	Conn
	enc       *gob.Encoder
	dec       *gob.Decoder
	idleSince time.Time
}

func newConn(nc Conn) *conn {
	return &conn{Conn: nc, enc: gob.NewEncoder(nc), dec: gob.NewDecoder(nc)}
}

func (c *conn) write(message any, within time.Duration) error {
	if err := c.SetWriteDeadline(time.Now().Add(within)); err != nil {
		return err
	}
	return c.enc.Encode(message)
}

func (c *conn) read(message any, within time.Duration) error {
	if err := c.SetReadDeadline(time.Now().Add(within)); err != nil {
		return err
	}
	return c.dec.Decode(message)
}

// Serve responds to the requests of another node until the connection fails or ctx ends, and closes it.
func (c *Coordinator) Serve(ctx context.Context, nc Conn) error {
	defer nc.Close()
	defer context.AfterFunc(ctx, func() { _ = nc.Close() })()
	for peer := newConn(nc); ; {
		var req Request
		if err := peer.read(&req, 2*maxIdleTime); err != nil {
			return err
		}
		if err := peer.respond(ctx, &req, c.handle); err != nil {
			return err
		}
	}
}

func (c *conn) respond(ctx context.Context, req *Request, h Handler) error {
	s := start(ctx, req, h)
	defer s.close()
	tick := time.NewTicker(heartbeat)
	defer tick.Stop()
	for {
		var f frame
		select {
		case <-tick.C:
		case f.Part = <-s.parts:
			if f.Last = f.Part == nil; f.Last && s.err != nil {
				f.Error, f.Retry = s.err.Error(), isUnavailable(s.err) || ctx.Err() != nil
			}
		}
		if err := c.write(&f, maxStall); err != nil || f.Last {
			return err
		}
	}
}

// call sends a request and passes on the parts of its response. It returns the last frame.
func (c *conn) call(req *Request, send func(*Part) error) (frame, error) {
	for err := c.write(req, maxSilence); ; {
		var f frame
		if err == nil {
			err = c.read(&f, maxSilence)
		}
		if err != nil || f.Last {
			return f, err
		}
		if f.Part != nil {
			err = send(f.Part)
		}
	}
}

// pool keeps the connections to other nodes between requests.
type pool struct {
	dial func(context.Context, Peer) (Conn, error)

	mu     sync.Mutex
	idle   map[Peer][]*conn // oldest first
	closed bool
}

// handler returns the Handler that forwards to a node.
func (p *pool) handler(to Peer) Handler {
	return func(ctx context.Context, req *Request, send func(*Part) error) error {
		c, err := p.get(ctx, to)
		if err != nil {
			return unavailablef("node %s is unreachable: %v", to.ID, err)
		}
		stop := context.AfterFunc(ctx, func() { _ = c.Close() })
		last, err := c.call(req, send)
		if !stop() || err != nil {
			c.Close()
		} else {
			p.put(to, c)
		}
		switch {
		case err != nil:
			return unavailablef("node %s does not respond: %v", to.ID, err)
		case last.Retry:
			return Unavailable(last.Error)
		case last.Error != "":
			return errors.New(last.Error)
		}
		return nil
	}
}

func (p *pool) get(ctx context.Context, to Peer) (*conn, error) {
	p.mu.Lock()
	if idle := p.idle[to]; len(idle) > 0 {
		defer p.mu.Unlock()
		p.idle[to] = idle[:len(idle)-1]
		return idle[len(idle)-1], nil
	}
	p.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, maxSilence)
	defer cancel()
	nc, err := p.dial(ctx, to)
	if err != nil {
		return nil, err
	}
	return newConn(nc), nil
}

func (p *pool) put(to Peer, c *conn) {
	p.mu.Lock()
	keep := !p.closed && len(p.idle[to]) < maxIdleConns
	if keep {
		c.idleSince, p.idle[to] = time.Now(), append(p.idle[to], c)
	}
	p.mu.Unlock()
	if !keep {
		c.Close()
	}
}

// expire closes the connections that have been idle too long. With all, it closes every one, now and later.
func (p *pool) expire(all bool) {
	var expired []*conn
	p.mu.Lock()
	p.closed = p.closed || all
	for to, idle := range p.idle {
		n := slices.IndexFunc(idle, func(c *conn) bool { return !all && time.Since(c.idleSince) < maxIdleTime })
		if n < 0 {
			n = len(idle)
			delete(p.idle, to)
		} else {
			p.idle[to] = idle[n:]
		}
		expired = append(expired, idle[:n]...)
	}
	p.mu.Unlock()
	for _, c := range expired {
		c.Close()
	}
}
