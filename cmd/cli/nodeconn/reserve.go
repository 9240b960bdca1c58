package nodeconn

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/relay/observer"
)

// A command connects to a node as a client, and uses the node's reserve only if it is refused for maxclients.
// The reserve needs the right to register an observer in etcd, which a command does not need otherwise.

const maxClientsReply = "-ERR max number of clients reached"

// dialReserve connects to the registered node at addr, beyond its maxclients.
func dialReserve(ctx context.Context, s *target.Session, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connect.ReachTimeout)
	defer cancel()
	nodes, err := s.Fence().Nodes(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Address == addr || n.TLSAddress == addr })
	if i < 0 {
		return nil, fmt.Errorf("no node has registered the address %s", addr)
	}
	o := observer.New(s.Fence())
	defer o.Close() // a registration that stays ends with its lease
	return o.DialNode(ctx, nodes[i])
}

// fallbackConn switches to another connection if the first reply is the refusal for maxclients. The node has then
// executed nothing, so the requests are sent again. One goroutine reads and writes; any may close it or set deadlines.
type fallbackConn struct {
	redial func() (net.Conn, error) // nil after the first reply
	sent   []byte                   // before the first reply
	in     *bufio.Reader

	mu                          sync.Mutex
	net.Conn                    // replaced by the goroutine that reads
	closed                      bool
	readDeadline, writeDeadline time.Time
}

func withFallback(nc net.Conn, redial func() (net.Conn, error)) net.Conn {
	return &fallbackConn{Conn: nc, in: bufio.NewReader(nc), redial: redial}
}

func (c *fallbackConn) Write(b []byte) (int, error) {
	if c.redial != nil {
		c.sent = append(c.sent, b...)
	}
	return c.Conn.Write(b)
}

func (c *fallbackConn) Read(b []byte) (int, error) {
	if c.redial != nil {
		refused, err := startsWith(c.in, maxClientsReply)
		if err != nil {
			return 0, err
		}
		if refused {
			if err := c.fallBack(); err != nil {
				return 0, fmt.Errorf("%s, and the node's reserve is unavailable: %w", maxClientsReply[1:], err)
			}
		}
		c.redial, c.sent = nil, nil
	}
	return c.in.Read(b)
}

// startsWith waits for no more input than it takes to decide.
func startsWith(in *bufio.Reader, prefix string) (bool, error) {
	for n := range len(prefix) {
		if b, err := in.Peek(n + 1); err != nil || !strings.HasPrefix(prefix, string(b)) {
			return false, err
		}
	}
	return true, nil
}

func (c *fallbackConn) fallBack() error {
	nc, err := c.redial()
	if err != nil {
		return err
	}
	if err := c.replace(nc); err != nil {
		return err
	}
	c.in.Reset(nc)
	_, err = nc.Write(c.sent)
	return err
}

func (c *fallbackConn) replace(nc net.Conn) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return errors.Join(net.ErrClosed, nc.Close())
	}
	_ = c.Conn.Close() // the node has closed it
	c.Conn = nc
	return errors.Join(nc.SetReadDeadline(c.readDeadline), nc.SetWriteDeadline(c.writeDeadline))
}

func (c *fallbackConn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	return c.Conn.Close()
}

func (c *fallbackConn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *fallbackConn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.readDeadline = t
	return c.Conn.SetReadDeadline(t)
}

func (c *fallbackConn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writeDeadline = t
	return c.Conn.SetWriteDeadline(t)
}
