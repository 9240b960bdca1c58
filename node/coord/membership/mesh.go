package membership

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/pubsub/feed"
	"github.com/redoubtdb/redoubt/node/search/fanout"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// MeshEnv is what a Mesh needs of its node.
type MeshEnv struct {
	Shard  int
	Logger *slog.Logger
	Leads  func() bool // the node is the primary
	// Dial opens the channel to the node with a key.
	Dial func(ctx context.Context, addr, key string) (*tls.Conn, error)

	// Self, Deliver, Missed and Progress are as in feed.Config.
	Self             func() feed.Peer
	Deliver          func(feed.Delivery)
	Missed, Progress func()
	// DrainTimeout is how long a former primary's stream may still deliver messages.
	DrainTimeout time.Duration

	// Search executes this shard's part of FT commands.
	Search fanout.Shard
}

// Mesh is a node's connections to the other nodes of its cluster. A node that is not in cluster mode has a nil
// Mesh, on which the exported methods do nothing.
type Mesh struct {
	Feeds  *feed.Hub           // receives what is published on other nodes
	Search *fanout.Coordinator // sends FT commands to other shards

	env    MeshEnv
	dir    *Directory
	stream atomic.Pointer[primaryStream] // nil: no primary's messages are being received
}

// NewMesh returns a Mesh of the peers in dir. The tasks of its Member run it.
func NewMesh(dir *Directory, env MeshEnv) *Mesh {
	m := &Mesh{env: env, dir: dir}
	m.Feeds = feed.NewHub(feed.Config{Self: env.Self, Dial: m.dialFeed, Deliver: m.deliver, Missed: env.Missed, Progress: env.Progress, Logger: env.Logger})
	m.Search = fanout.New(fanout.Config{Shard: env.Search, Cluster: dir, Primary: m.primaryOf, Peers: m.searchPeers, Dial: m.dialSearch})
	return m
}

// dialPeer connects to another node for a purpose other than forwarding a client, by the deadline of ctx.
func (m *Mesh) dialPeer(ctx context.Context, addr, key string, purpose channel.Passed) (net.Conn, error) {
	nc, err := m.env.Dial(ctx, addr, key)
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

// dialFeed opens the feed of another node, by the deadline of ctx.
func (m *Mesh) dialFeed(ctx context.Context, p feed.Peer) (feed.Conn, error) {
	nc, err := m.dialPeer(ctx, p.Addr, p.Key, channel.Passed{Feed: true, SameShard: p.SameShard, Numbered: true})
	if errors.Is(err, syscall.ECONNREFUSED) || channel.OtherProcess(err) {
		return nil, fmt.Errorf("%w: %w", feed.ErrGone, err)
	}
	return nc, err
}

// primaryStream is the stream of messages that a replica receives from its primary.
type primaryStream struct {
	key   string // the primary's
	ended chan struct{}
}

// BeginStream notes that the stream of a primary is being received, until ended is called. It first waits for the
// primary's feed to deliver the messages up to a number, which the stream must not overtake.
func (m *Mesh) BeginStream(key string, feedFirst uint64) (ended func()) {
	if m == nil {
		return func() {}
	}
	for until := time.Now().Add(m.env.DrainTimeout); m.Feeds.Behind(key, feedFirst) && time.Now().Before(until); {
		time.Sleep(time.Millisecond)
	}
	s := &primaryStream{key, make(chan struct{})}
	m.stream.Store(s)
	return func() {
		m.stream.CompareAndSwap(s, nil)
		close(s.ended)
	}
}

// deliver forwards a message. A node of this shard uses its feed once it has stepped down, so the rest of its stream
// comes first.
func (m *Mesh) deliver(from feed.Peer, d feed.Delivery) {
	if s := m.stream.Load(); s != nil && s.key == from.Key {
		select {
		case <-s.ended:
		case <-time.After(m.env.DrainTimeout):
			m.stream.CompareAndSwap(s, nil)
		}
	}
	m.env.Deliver(d)
}

func (m *Mesh) searchPeers() (peers []fanout.Peer) {
	for _, i := range m.dir.Peers() {
		peers = append(peers, fanout.Peer{ID: i.ID, Addr: i.Address, Key: i.Key})
	}
	return peers
}

// primaryOf returns the node that has announced itself as a shard's primary.
func (m *Mesh) primaryOf(shard int) (_ fanout.Peer, known bool) {
	if shard == m.env.Shard && m.env.Leads() {
		return fanout.Peer{}, true
	}
	id := m.dir.current().primaries[shard].NodeID
	for _, i := range m.dir.Peers() {
		if i.ID == id {
			return fanout.Peer{ID: i.ID, Addr: i.Address, Key: i.Key}, true
		}
	}
	return fanout.Peer{}, false
}

func (m *Mesh) dialSearch(ctx context.Context, p fanout.Peer) (fanout.Conn, error) {
	return m.dialPeer(ctx, p.Addr, p.Key, channel.Passed{Search: true})
}

// SearchHandler returns what serves the FT requests of the process with a key of the channel, or nil. Only the cluster's
// nodes may send them, because a request names the rights that it runs with.
func (m *Mesh) SearchHandler(key string) func(context.Context, net.Conn) error {
	if m == nil || !slices.ContainsFunc(m.dir.Peers(), func(i etcdfence.NodeInfo) bool { return i.Key == key }) {
		return nil
	}
	return func(ctx context.Context, nc net.Conn) error { return m.Search.Serve(ctx, nc) }
}
