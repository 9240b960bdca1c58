package membership

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/pubsub/feed"
	"github.com/redoubtdb/redoubt/relay/cluster"
)

// settleWithin bounds how long a view is unsettled by one election or one fence. Both usually take less.
const settleWithin = 200 * time.Millisecond

// KeepView rebuilds the view after each change, until ctx ends. The node has no view, and so holds the requests of
// cluster clients, until each watch has reported once. It is one of Tasks; a stopping node runs it again to
// redirect its last clients.
func (m *Member) KeepView(ctx context.Context) error {
	b := viewBuilder{cluster: m.cfg.Cluster, last: map[int]lastPrimary{}}
	settled := time.AfterFunc(settleWithin, m.env.Leader.Wake)
	defer settled.Stop()
	return m.env.Leader.Until(ctx, func() (done bool) {
		f := m.dir.current()
		if !f.complete() {
			return false
		}
		m.selectPeers(f)
		v := b.build(f, m.env.Self(), m.ownPrimary())
		if left := b.unsettledFor(v, f.fenced, time.Now()); left > 0 {
			v.Unsettled = true
			settled.Reset(left)
		}
		if !sameView(v, m.dir.view.Load()) {
			m.dir.view.Store(v)
			m.env.ViewChanged()
		}
		return false
	})
}

func sameView(a, b *cluster.View) bool {
	return b != nil && a.Slots == b.Slots && a.Unsettled == b.Unsettled && reflect.DeepEqual(a.Shards, b.Shards)
}

// ownPrimary is the primary of the node's shard, or nil. The leader key is more direct than the announcement, which
// a primary that is not in cluster mode does not make.
func (m *Member) ownPrimary() *etcdfence.Primary {
	l := m.env.Leader.Leader()
	if l == nil || l.NodeID == m.cfg.NodeID && !m.env.Leads() {
		return nil
	}
	return &etcdfence.Primary{NodeID: l.NodeID, Epoch: l.Epoch}
}

// selectPeers decides which other nodes this one exchanges messages with. A shard that has not joined has not been
// checked for its access rules, so its nodes only know each other.
func (m *Member) selectPeers(f clusterFacts) {
	member := f.topology.Has(m.cfg.Shard)
	if m.dir.joined.Swap(member) != member {
		m.env.JoinedChanged()
	}
	members := f.topology.Members()
	var nodes []etcdfence.NodeInfo
	var peers []feed.Peer
	for _, i := range f.nodes {
		_, joined := slices.BinarySearch(members, i.Shard)
		if same := i.Shard == m.cfg.Shard; i.ID != m.cfg.NodeID && i.Cluster.Enabled() && (same || member && joined) {
			nodes = append(nodes, i)
			peers = append(peers, feed.Peer{ID: i.ID, Addr: i.Address, Key: i.Key, SameShard: same})
		}
	}
	m.dir.peers.Store(&nodes)
	m.mesh.Feeds.SetPeers(peers)
}
