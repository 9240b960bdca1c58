package sentinel

import (
	"bytes"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// Bounds of what one client does and holds.
const (
	maxWaiting       = 64               // events that it has not been sent yet
	maxSubscriptions = 128              // channels and patterns
	flushAt          = 32 << 10         // bytes of replies that are written before more are made
	writeTimeout     = 10 * time.Second // for a client to take what it is sent
	firstByte        = 10 * time.Second // for a client to say whether it speaks TLS
	recordHandshake  = 0x16             // the first byte of who does; no command begins with it
)

// limits of requests: the longest that has a meaning names channels.
var limits = resp.Limits{Multibulk: maxSubscriptions + 1, Bulk: 4 << 10, Inline: 4 << 10, QueryBuffer: 64 << 10}

// errOver: the client has said goodbye, or what is no command.
var errOver = errors.New("sentinel: conversation ended")

// conn is one client's connection. Its goroutine reads and answers; another one brings events once
// the client has subscribed.
type conn struct {
	srv     *Server
	id      int64
	nc      net.Conn // of the socket; Close ends both goroutines
	rd      *resp.Reader
	overTLS bool
	events  chan event // nil until the first subscription; the server's lock guards it

	mu       sync.Mutex // held from the execution of a command until its reply is written
	stream   net.Conn   // nc, or TLS over it
	out      resp.Writer
	name     string
	channels names
	patterns names
	over     bool
}

func newConn(s *Server, nc net.Conn) *conn {
	c := &conn{srv: s, id: s.nextID.Add(1), nc: nc, stream: nc, rd: resp.NewReader(limits), out: resp.Writer{Proto: 2}}
	c.rd.SetAuthenticated(true)
	return c
}

// serve answers until the connection ends.
func (c *conn) serve() error {
	if err := c.greet(); err != nil {
		return err
	}
	for {
		// Who waits for events may be silent for as long as it likes: TCP finds out when it is gone.
		idle := time.Time{}
		if !c.subscribed() {
			idle = time.Now().Add(c.srv.cfg.Idle)
		}
		if err := c.stream.SetReadDeadline(idle); err != nil {
			return err
		}
		if err := c.rd.Fill(c.stream); err != nil {
			return err
		}
		if err := c.answer(); err != nil {
			return err
		}
	}
}

// greet finds out whether the client speaks TLS, if both are served, and agrees on it.
func (c *conn) greet() error {
	cfg := &c.srv.cfg
	if cfg.TLS == nil {
		return nil
	}
	raw := c.nc
	if cfg.Plain {
		if err := c.nc.SetReadDeadline(time.Now().Add(firstByte)); err != nil {
			return err
		}
		first := make([]byte, 1)
		if _, err := io.ReadFull(c.nc, first); err != nil {
			return err
		}
		raw = &begun{c.nc, io.MultiReader(bytes.NewReader(first), c.nc)}
		if first[0] != recordHandshake {
			c.stream = raw
			return nil
		}
	}
	t := tlsconn.New(raw, cfg.TLS(), c.srv.slots)
	c.stream, c.overTLS = t, true
	return t.Agree(cfg.Handshake, nil)
}

// begun is a connection of which something was read already.
type begun struct {
	net.Conn
	all io.Reader
}

func (b *begun) Read(p []byte) (int, error) { return b.all.Read(p) }

// answer runs every whole command that has been read.
func (c *conn) answer() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.over {
		args, ok, err := c.rd.Next()
		if err != nil {
			c.out.Error("ERR " + err.Error())
			c.over = true
		}
		if !ok {
			break
		}
		c.run(args)
		if len(c.out.B) >= flushAt {
			if err := c.flush(); err != nil {
				return err
			}
		}
	}
	if err := c.flush(); err != nil {
		return err
	}
	if c.over {
		return errOver
	}
	return nil
}

// run answers one command.
func (c *conn) run(args [][]byte) {
	cmd, err := commands().Lookup(args)
	if err == nil && c.subscribed() && c.out.Proto < 3 && !whileSubscribed(cmd) {
		err = errors.New("ERR Can't execute '" + cmd.FullName() + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
	}
	if err != nil {
		c.out.Error(err.Error())
		return
	}
	cmd.Handler(&command.Ctx{Args: args, Cmd: cmd, Out: &c.out, Session: c})
}

// flush writes what has been made. The lock is held.
func (c *conn) flush() error {
	if len(c.out.B) == 0 {
		return nil
	}
	err := c.stream.SetWriteDeadline(time.Now().Add(writeTimeout))
	if err == nil {
		_, err = c.stream.Write(c.out.B)
	}
	c.out.B = nil // most clients ask once and then wait for events
	return err
}

// deliver brings events to the client until the server closes them.
func (c *conn) deliver() {
	for e := range c.events {
		c.mu.Lock()
		c.tell(e)
		err := c.flush()
		c.mu.Unlock()
		if err != nil {
			c.nc.Close()
		}
	}
}
