package node

import (
	"context"
	"net"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/internal/channel"
	"github.com/redoubtdb/redoubt/node/internal/fanout"
)

// startFanout lets FT commands reach the other shards, in cluster mode.
func (n *Node) startFanout() {
	if !n.cfg.clusterMode() {
		return
	}
	n.topology.fanout = fanout.New(fanout.Config{
		Shard: n.engine.SearchShard, Cluster: &n.topology, Primary: n.primaryOf, Peers: n.fanoutPeers, Dial: n.dialFanout,
	})
	n.engine.Search.UseFanout(n.topology.fanout)
}

func (n *Node) fanoutPeers() (peers []fanout.Peer) {
	for _, i := range n.clusterPeers() {
		peers = append(peers, fanout.Peer{ID: i.ID, Addr: i.Address, Key: i.Key})
	}
	return peers
}

// primaryOf returns the node that has announced itself as a shard's primary.
func (n *Node) primaryOf(shard int) (_ fanout.Peer, known bool) {
	if shard == n.cfg.Shard && n.leading.Load() != nil {
		return fanout.Peer{}, true
	}
	id := n.topology.current().primaries[shard].NodeID
	for _, i := range n.clusterPeers() {
		if i.ID == id {
			return fanout.Peer{ID: i.ID, Addr: i.Address, Key: i.Key}, true
		}
	}
	return fanout.Peer{}, false
}

func (n *Node) dialFanout(ctx context.Context, p fanout.Peer) (fanout.Conn, error) {
	return n.dialPeer(ctx, p.Addr, p.Key, channel.Passed{Search: true})
}

// fanoutFor returns what serves the FT requests of the process with a key of the channel, or nil. Only the cluster's
// nodes may send them, because a request names the rights that it runs with.
func (n *Node) fanoutFor(key string) func(context.Context, net.Conn) error {
	if !slices.ContainsFunc(n.clusterPeers(), func(i etcdfence.NodeInfo) bool { return i.Key == key }) {
		return nil
	}
	return func(ctx context.Context, nc net.Conn) error { return n.topology.fanout.Serve(ctx, nc) }
}
