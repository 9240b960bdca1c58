package endpoint

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/discovery"
)

// handshake agrees on TLS with a client. If the peer is a sidecar, handshake serves it to the end, and then fails.
func (c *held) handshake(ctx context.Context, nc net.Conn, port int) (net.Conn, error) {
	t := tlsconn.New(nc, c.accepts.Load(), c.h.slots)
	switch err := t.Agree(handshakeFor, nil); {
	case err != nil:
		return t, err
	case channel.FromSidecar(t.ConnectionState()):
		return t, errors.Join(c.refer(ctx, t, port), io.EOF)
	}
	return t, nil
}

// refer tells a sidecar where the nodes are. Nothing that it sends reaches them, because they trust this process.
func (c *held) refer(ctx context.Context, t *tlsconn.Conn, port int) error {
	clusterPort, primaryPort := port == c.cluster.ClusterPort, port == c.cluster.PrimaryPort
	if err := t.SetDeadline(time.Now().Add(handshakeFor)); err != nil {
		return err
	}
	p, err := channel.ReceiveFrom(t, t.ConnectionState())
	switch {
	case err != nil:
		return err
	case clusterPort && !p.Directory:
		return channel.Answer(t, channel.NeedsShardPorts)
	case !p.Watch:
		return channel.Answer(t, "this is not the node's own port")
	}
	return discovery.Refer(ctx, t, p, primaryPort, func(ctx context.Context) (net.Conn, error) {
		nodes := c.known()
		if clusterPort {
			nodes = c.knownMembers()
		}
		if len(nodes) == 0 {
			return nil, errors.New("no node is registered")
		}
		n := nodes[c.turn.Add(1)%uint32(len(nodes))] // the next attempt passes over a dead one
		if c.tls.Load() != nil {
			n.Address = cmp.Or(n.TLSAddress, n.Address) // a node lists the kind of port that it is asked on
		}
		return c.h.identity.Dial(ctx, n.Address, n.Key)
	})
}
