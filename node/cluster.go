package node

import (
	"context"
	"crypto/tls"
	"net"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/coord/membership"
	"github.com/redoubtdb/redoubt/node/pubsub/feed"
)

// ErrShardRemoved is returned by Run when the node's shard is no longer part of its cluster.
var ErrShardRemoved = membership.ErrShardRemoved

// startMesh connects subscriptions and FT commands with the other nodes, in cluster mode. The identity does not exist yet.
func (n *Node) startMesh() {
	if !n.cfg.clusterMode() {
		return
	}
	n.mesh = membership.NewMesh(&n.directory, membership.MeshEnv{
		Shard:  n.cfg.Shard,
		Logger: n.log,
		Leads:  func() bool { return n.leading.Load() != nil },
		Dial:   func(ctx context.Context, addr, key string) (*tls.Conn, error) { return n.identity.Dial(ctx, addr, key) },
		Self: func() feed.Peer {
			return feed.Peer{ID: n.cfg.NodeID, Addr: n.announce.any, Key: n.identity.Key(), SameShard: true}
		},
		Deliver:      n.engine.Broker.Feeds.Receive,
		Missed:       n.engine.Broker.Feeds.Missed,
		Progress:     n.engine.Broker.Feeds.Progressed,
		DrainTimeout: lastMessages,
		Search:       n.engine.SearchShard,
	})
	n.engine.Broker.Feeds.Enable(n.mesh.Feeds)
	n.engine.Search.UseFanout(n.mesh.Search)
}

// newMember connects cluster membership to the node.
func (n *Node) newMember() *membership.Member {
	cfg := membership.Config{
		Cluster: n.cfg.Cluster, NodeID: n.cfg.NodeID, Shard: n.cfg.Shard, ClusterMode: n.cfg.clusterMode(), StandalonePort: n.cfg.standalonePort(),
	}
	return membership.New(cfg, &n.directory, n.mesh, membership.Env{
		Etcd:     n.shard,
		Logger:   n.log,
		Leader:   &n.leader,
		Leads:    func() bool { return n.leading.Load() != nil },
		Writes:   n.region.KnownToWrite,
		CaughtUp: n.ready.Load,
		Self: func() etcdfence.NodeInfo {
			return etcdfence.NodeInfo{ID: n.cfg.NodeID, Shard: n.cfg.Shard, Role: n.Role().String(), Applied: n.committedSeq(), Cluster: n.clusterAddresses()}
		},
		Data: func() (ownership, unownedKeys bool) {
			n.engine.Lock()
			defer n.engine.Unlock()
			ks := n.engine.Keyspace()
			ownership = ks.Ownership() != nil
			return ownership, !ownership && ks.Len() > 0
		},
		AssignSlots:   n.engine.Moves.AssignSlots,
		EndFeeds:      func() { n.engine.Broker.Feeds.End(lastMessages) },
		ViewChanged:   n.engine.Router.ViewChanged,
		JoinedChanged: n.reregister,
	})
}

// clusterAddresses is the part of the registration that says where cluster clients reach the node.
func (n *Node) clusterAddresses() etcdfence.NodeCluster {
	at := n.clusterEndpoint()
	address := func(port int) string {
		if port == 0 {
			return ""
		}
		return net.JoinHostPort(at.IP, strconv.Itoa(port))
	}
	return etcdfence.NodeCluster{Address: firstOf(address(at.Port), address(at.TLSPort)), TLSAddress: address(at.TLSPort), Hostname: at.Hostname}
}

// describeCluster is the part of the registration about cluster mode.
func (n *Node) describeCluster() etcdfence.NodeCluster {
	if !n.cfg.clusterMode() {
		return etcdfence.NodeCluster{}
	}
	c := n.clusterAddresses()
	c.Copies = true
	c.StandalonePort, c.Member, c.Etcd = n.cfg.standalonePort(), n.directory.Joined(), n.shard.Etcd()
	c.MaxMemory, c.Databases, c.ManagedParameters = n.engine.Limits.Memory.Load(), n.cfg.Databases, n.cfg.ManagedParameters
	return c
}

// announceEvery is the pause between two attempts of announcePrimary.
const announceEvery = 100 * time.Millisecond

// announcePrimary is a duty of a term in cluster mode. It logs the shard's initial slots if they are missing, and then
// tells the other shards where to redirect. Until the slots are logged, the engine holds their requests.
func (n *Node) announcePrimary(ctx context.Context, p *leadership) {
	for warned := false; ; {
		var err error
		if !p.standby {
			err = n.member.AssignSlots(ctx)
		}
		if err == nil {
			err = p.term.Announce(ctx)
		}
		if err == nil || ctx.Err() != nil || lost(err) {
			return
		}
		if !warned {
			warned = true
			n.log.Warn("the primary cannot serve cluster clients yet, retrying", "err", err)
		}
		if pause(ctx, announceEvery) != nil {
			return
		}
	}
}
