package node

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/node/ops/metrics"
	"github.com/redoubtdb/redoubt/node/server"
	"github.com/redoubtdb/redoubt/relay"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/discovery"
)

// takesClients lets other nodes, and relays, pass clients on to this one, on the ports of clients.
func (n *Node) takesClients(files *tlsfiles.Keeper) server.Nodes {
	has := func(all []etcdfence.NodeInfo, key string) bool {
		return slices.ContainsFunc(all, func(i etcdfence.NodeInfo) bool { return i.Key == key })
	}
	isNode := func(key string) bool { return has(n.replicas(), key) || has(n.directory.Peers(), key) }
	knows := func(key string) bool {
		relays := n.bringers.Load()
		return key == n.identity.Key() || isNode(key) || relays != nil && has(*relays, key) || n.insights.IsObserver(key)
	}
	accepting := n.identity.Accepting(knows)
	if files != nil {
		files.Divert(func(h *tls.ClientHelloInfo) *tls.Config { return channel.OnTLSPort(h, accepting, files.Config()) })
	}
	return server.Nodes{
		Accepting: accepting, Key: n.identity.Key(), Knows: knows, IsNode: isNode, Leads: n.leads, Elected: n.elected.Load, Begin: n.awaitTerm,
		Report: n.insights.Report, Observes: n.insights.IsObserver, RefusesCluster: n.refusesClusterClient, Fanout: n.mesh.SearchHandler,
		LocalLinks: n.cfg.Network == nil,
		Watch: func(ctx context.Context, nc net.Conn, w server.Watch) error {
			return discovery.Serve(ctx, nc, &n.leader, n.settings.SidecarRelays.Load, func() discovery.View { return sidecarView(n, w) })
		},
	}
}

// leads tells whether this node leads a term; 0: any.
func (n *Node) leads(epoch int64) bool {
	p := n.leading.Load()
	return p != nil && (epoch == 0 || p.term.Epoch() == epoch)
}

// beginWithin bounds awaitTerm. It is less than who brings a client waits for an answer.
const beginWithin = 500 * time.Millisecond

// awaitTerm waits for a term that this node knows nothing of yet. Others hear that it has won the shard
// before its epoch is in the log, and bring clients at once.
func (n *Node) awaitTerm(epoch int64) {
	if epoch <= n.opened.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), beginWithin)
	defer cancel()
	_ = n.leader.Until(ctx, func() bool { return epoch <= n.opened.Load() })
}

// startRelays serves the primary port and the readers' port, if there are any.
func (n *Node) startRelays() error {
	resumptions := relay.NewResumptions(metrics.OfNode(n.cfg.Metrics, n.cfg.Cluster, n.cfg.NodeID))
	for _, r := range []struct {
		listen string
		reader bool
		find   func(context.Context) (relay.Target, error)
	}{{n.cfg.PrimaryListen, false, n.findPrimary}, {n.cfg.ReaderListen, true, n.findReader}} {
		if r.listen == "" {
			continue
		}
		ln, err := n.cfg.listenShared(r.listen)
		if err != nil {
			return err
		}
		cfg := n.relaying(ln, r.reader, r.find)
		cfg.Handshake = n.server.Handshake
		if !r.reader {
			cfg.FindToResume, cfg.Resumptions = primaryOverChannel(n), resumptions
			cfg.Handshake = n.server.HandshakeOnPrimaryPort
		}
		n.relays = append(n.relays, relay.Start(cfg))
	}
	return nil
}

// listenShared opens a port that the nodes of a host may share.
func (c *Config) listenShared(address string) (net.Listener, error) {
	if c.Network != nil {
		return c.Network.Listen("tcp", address)
	}
	return relay.Listen(address)
}

// letGoWithin is how long a node that ends goes on passing clients on, at most.
const letGoWithin = 2 * time.Second

// letClientsGo ends the conversations of clients that this node passes on, each when the client has its answer.
// Those who wait for the next primary, as this node was it, are brought there first.
func (n *Node) letClientsGo() {
	if len(n.replicas()) == 0 {
		return // there will be none
	}
	ctx, cancel := context.WithTimeout(context.Background(), letGoWithin)
	defer cancel()
	var watching, draining sync.WaitGroup
	watching.Go(func() { _ = n.shard.WatchLeader(ctx, n.leader.Led) })
	_ = n.leader.Until(ctx, func() bool { return n.leading.Load() == nil })
	for _, r := range append([]*relay.Relay{n.onward}, n.relays...) {
		if r != nil {
			draining.Go(func() {
				if err := r.Drain(ctx); err != nil {
					n.log.Debug("clients are left that were not answered", "err", err)
				}
			})
		}
	}
	n.redirectClusterClients(ctx)
	draining.Wait()
	cancel()
	watching.Wait()
}

// relaying configures a relay.
func (n *Node) relaying(ln net.Listener, reader bool, find func(context.Context) (relay.Target, error)) relay.Config {
	return relay.Config{
		Listener: ln, Reader: reader, Identity: n.identity, Find: find, Plain: n.cfg.Listen != "", Logger: n.log,
		NoLoops: n.cfg.NoEventLoops,
		Most:    func() int { return int(n.settings.MaxClients.Load()) },
		Serve: func(by *relay.Relay, c *relay.Client) {
			n.server.Serve(c.Conn, server.Arrival{
				Primary: !reader, Reader: reader, State: c.State, Early: c.Early,
				Moved: func(nc net.Conn, state json.RawMessage, early []byte) {
					by.GoOn(&relay.Client{Conn: nc, TLS: c.TLS, State: state, Early: early})
				},
			})
		},
	}
}

// moveOnward lets clients of the node's own ports go on with the primary when they need it, if it may
// have been a Sentinel that sent them; otherwise it returns nil.
func (n *Node) moveOnward() func(nc net.Conn, state json.RawMessage, early []byte) {
	if n.cfg.SentinelListen == "" {
		return nil
	}
	n.onward = relay.Start(n.relaying(nil, false, n.findPrimary))
	return func(nc net.Conn, state json.RawMessage, early []byte) {
		_, overTLS := nc.(interface{ ConnectionState() tls.ConnectionState })
		n.onward.GoOn(&relay.Client{Conn: nc, TLS: overTLS, State: state, Early: early})
	}
}

// findPrimary waits for a primary that takes clients of this node.
func (n *Node) findPrimary(ctx context.Context) (relay.Target, error) {
	return n.leader.Primary(ctx, func() bool { return n.leading.Load() != nil && !n.server.Moving() }, n.replicas)
}

// primaryOverChannel finds the primary for connections that resume. If that is n, it forwards them to itself: its relay
// has their unconfirmed requests, and can resume them again if n is deposed.
func primaryOverChannel(n *Node) func(context.Context) (relay.Target, error) {
	self := etcdfence.NodeInfo{ID: n.cfg.NodeID, Key: n.identity.Key()}
	nodes := func() []etcdfence.NodeInfo { return append(slices.Clip(n.replicas()), self) }
	return func(ctx context.Context) (relay.Target, error) {
		t, err := n.leader.Primary(ctx, func() bool { return false }, nodes)
		if t.Key == self.Key {
			t.Addr = firstOf(n.Addr(), n.TLSAddr()) // the announced address may not be reachable from here
		}
		return t, err
	}
}

// findReader is this node if it is a replica, else another replica, each in turn, or the primary
// when there is none.
func (n *Node) findReader(ctx context.Context) (relay.Target, error) {
	if n.Role() == RoleReplica {
		return relay.Target{Here: true}, nil
	}
	if t, ok := n.leader.Replica(n.replicas); ok {
		return t, nil
	}
	return n.findPrimary(ctx)
}

// trackingLeader runs work, during which the node does not follow the log and so would not learn who
// leads. It watches the leader meanwhile, so that it can still forward clients.
func (n *Node) trackingLeader(ctx context.Context, work func(context.Context) error) error {
	watch, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { _ = n.shard.WatchLeader(watch, n.leader.Led) }) // work meets the same errors
	defer watching.Wait()
	defer cancel()
	return work(ctx)
}

// watchRelays keeps known who passes clients on and is no node.
func (n *Node) watchRelays(ctx context.Context) error {
	return n.shard.WatchRelays(ctx, func(all []etcdfence.NodeInfo) { n.bringers.Store(&all) })
}
