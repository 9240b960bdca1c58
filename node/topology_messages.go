package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/node/internal/channel"
	"github.com/redoubtdb/redoubt/node/internal/feed"
)

// startFeeds connects the engine's subscriptions with the other nodes, in cluster mode.
func (n *Node) startFeeds() {
	if !n.cfg.clusterMode() {
		return
	}
	n.topology.feeds = feed.NewHub(feed.Config{
		Dial: n.dialFeed, Deliver: n.hearFeed, Missed: n.engine.Broker.Feeds.Missed, Progress: n.engine.Broker.Feeds.Progressed, Logger: n.log,
	})
	n.engine.Broker.Feeds.Enable(n.topology.feeds)
}

// dialFeed opens the feed of another node, by the deadline of ctx.
func (n *Node) dialFeed(ctx context.Context, p feed.Peer) (feed.Conn, error) {
	nc, err := n.dialPeer(ctx, p.Addr, p.Key, channel.Passed{Feed: true, SameShard: p.SameShard})
	if errors.Is(err, syscall.ECONNREFUSED) || channel.OtherProcess(err) {
		return nil, fmt.Errorf("%w: %w", feed.ErrGone, err)
	}
	return nc, err
}

// dialPeer connects to another node for a purpose other than forwarding a client, by the deadline of ctx.
func (n *Node) dialPeer(ctx context.Context, addr, key string, purpose channel.Passed) (net.Conn, error) {
	nc, err := n.identity.Dial(ctx, addr, key)
	if err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	if err = nc.SetDeadline(deadline); err == nil {
		purpose.Epoch, purpose.Client, purpose.Local = channel.NoTerm, nc.LocalAddr().String(), nc.RemoteAddr().String()
		err = channel.Pass(nc, purpose)
	}
	if err = errors.Join(err, nc.SetDeadline(time.Time{})); err != nil {
		nc.Close()
		return nil, err
	}
	return nc, nil
}

// heardStream is the stream of messages that a replica receives from its primary.
type heardStream struct {
	key   string // the primary's
	ended chan struct{}
}

// hearingStream notes that the stream of a primary is being received, until ended is called.
func (n *Node) hearingStream(key string) (ended func()) {
	s := &heardStream{key, make(chan struct{})}
	n.topology.stream.Store(s)
	return func() {
		n.topology.stream.CompareAndSwap(s, nil)
		close(s.ended)
	}
}

// hearFeed delivers a message. A node of this shard uses its feed once it has stepped down, so the rest of its stream
// comes first.
func (n *Node) hearFeed(from feed.Peer, channel, text []byte) {
	if s := n.topology.stream.Load(); s != nil && s.key == from.Key {
		select {
		case <-s.ended:
		case <-time.After(lastMessages):
			n.topology.stream.CompareAndSwap(s, nil)
		}
	}
	n.engine.Broker.Feeds.Receive(channel, text)
}
