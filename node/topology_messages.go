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
		Dial: n.dialFeed, Deliver: n.hearFeed, Missed: n.engine.MissedFeed, Progress: n.engine.FeedsProgressed, Logger: n.log,
	})
	n.engine.UseFeeds(n.topology.feeds)
}

// dialFeed opens the feed of another node, by the deadline of ctx.
func (n *Node) dialFeed(ctx context.Context, p feed.Peer) (net.Conn, error) {
	nc, err := n.identity.Dial(ctx, p.Addr, p.Key)
	if errors.Is(err, syscall.ECONNREFUSED) || channel.OtherProcess(err) {
		return nil, fmt.Errorf("%w: %w", feed.ErrGone, err)
	}
	if err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	if err = nc.SetDeadline(deadline); err == nil {
		err = channel.Pass(nc, channel.Passed{
			Epoch: channel.NoTerm, Feed: true, SameShard: p.SameShard, Client: nc.LocalAddr().String(), Local: nc.RemoteAddr().String(),
		})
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
	n.engine.HearFeed(channel, text)
}
