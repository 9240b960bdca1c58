package node

import (
	"context"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/internal/cluster"
	"github.com/redoubtdb/redoubt/node/internal/feed"
)

// settleWithin bounds how long a view is unsettled by one election or one fence. Both usually take less.
const settleWithin = 200 * time.Millisecond

// keepView rebuilds the view after each change, until ctx ends. The node has no view, and so holds the requests of
// cluster clients, until each watch has reported once.
func (n *Node) keepView(ctx context.Context) error {
	b := viewBuilder{cluster: n.cfg.Cluster, last: map[int]lastPrimary{}}
	settled := time.AfterFunc(settleWithin, n.leader.Wake)
	defer settled.Stop()
	return n.leader.Until(ctx, func() (done bool) {
		f := n.topology.current()
		if !f.complete() {
			return false
		}
		n.meetMembers(f)
		self := etcdfence.NodeInfo{ID: n.cfg.NodeID, Shard: n.cfg.Shard, Role: n.Role().String(), Applied: n.committedSeq(), Cluster: n.clusterAddresses()}
		v := b.build(f, self, n.ownPrimary())
		if left := b.unsettledFor(v, f.fenced, time.Now()); left > 0 {
			v.Unsettled = true
			settled.Reset(left)
		}
		if !sameView(v, n.topology.view.Load()) {
			n.topology.view.Store(v)
			n.engine.Router.ViewChanged()
		}
		return false
	})
}

func sameView(a, b *cluster.View) bool {
	return b != nil && a.Slots == b.Slots && a.Unsettled == b.Unsettled && reflect.DeepEqual(a.Shards, b.Shards)
}

// ownPrimary is the primary of the node's shard, or nil. The leader key is more direct than the announcement, which
// a primary that is not in cluster mode does not make.
func (n *Node) ownPrimary() *etcdfence.Primary {
	l := n.leader.Leader()
	if l == nil || l.NodeID == n.cfg.NodeID && n.leading.Load() == nil {
		return nil
	}
	return &etcdfence.Primary{NodeID: l.NodeID, Epoch: l.Epoch}
}

// meetMembers decides which other nodes this one exchanges messages with. A shard that has not joined has not been
// checked for its access rules, so its nodes only know each other.
func (n *Node) meetMembers(f clusterFacts) {
	member := f.topology.Has(n.cfg.Shard)
	if n.topology.member.Swap(member) != member {
		n.reregister()
	}
	members := f.topology.Members()
	var nodes []etcdfence.NodeInfo
	var peers []feed.Peer
	for _, i := range f.nodes {
		_, joined := slices.BinarySearch(members, i.Shard)
		if same := i.Shard == n.cfg.Shard; i.ID != n.cfg.NodeID && i.Cluster.Enabled() && (same || member && joined) {
			nodes = append(nodes, i)
			peers = append(peers, feed.Peer{ID: i.ID, Addr: i.Address, Key: i.Key, SameShard: same})
		}
	}
	n.topology.nodes.Store(&nodes)
	n.topology.feeds.SetPeers(peers)
}

// clusterPeers are the other nodes of the cluster that this one accepts on the channel; none unless in cluster mode.
func (n *Node) clusterPeers() []etcdfence.NodeInfo {
	if all := n.topology.nodes.Load(); all != nil {
		return *all
	}
	return nil
}

// viewBuilder makes views from facts. It remembers each shard's last primary, and the slot map.
type viewBuilder struct {
	cluster  string
	last     map[int]lastPrimary
	changing map[int]time.Time // since when each shard has had no primary, or a fence

	topology         *etcdfence.Topology
	published, slots *slot.Map
	owners           []int // the shards in slots
}

type lastPrimary struct {
	node  cluster.Node
	epoch int64
}

// build returns the view of the node self, whose own shard has the primary own.
func (b *viewBuilder) build(f clusterFacts, self etcdfence.NodeInfo, own *etcdfence.Primary) *cluster.View {
	v := &cluster.View{Self: cluster.NodeID(b.cluster, self.ID), Slots: b.slotMap(f)}
	nodes := map[int][]etcdfence.NodeInfo{self.Shard: {self}}
	for _, i := range f.nodes {
		if i.ID != self.ID && i.Cluster.Enabled() {
			nodes[i.Shard] = append(nodes[i.Shard], i)
		}
	}
	// A removed shard seems to own slots if the later claims are in an etcd that this node has not reached yet.
	members := f.topology.Members()
	numbers := slices.Concat(members, b.owners, []int{self.Shard})
	slices.Sort(numbers)
	for _, number := range slices.Compact(numbers) {
		primary := f.primaries[number]
		if number == self.Shard {
			if primary = (etcdfence.Primary{}); own != nil {
				primary = *own
			}
		} else if _, member := slices.BinarySearch(members, number); !member {
			delete(nodes, number) // their registrations outlive them during that etcd's outage
		}
		s := b.shard(number, primary, nodes[number])
		if s.Primary == nil && len(s.Replicas) == 0 {
			if v.Slots.Owned(number).Empty() {
				continue // a joining shard whose nodes have not started
			}
			// Clients reject a map with holes. This node holds their requests until the shard is back.
			s.Primary = &cluster.Node{ID: s.ID, Endpoint: endpointOf(self.Cluster), Health: cluster.Failed}
		}
		v.Shards = append(v.Shards, s)
	}
	return v
}

// unsettledFor returns for how much longer v, the view at now, is unsettled.
func (b *viewBuilder) unsettledFor(v *cluster.View, fenced map[int]bool, now time.Time) (left time.Duration) {
	changing := map[int]time.Time{}
	for _, s := range v.Shards {
		_, led := b.last[s.Number]
		if vacant := led && s.Primary.Health == cluster.Failed; !vacant && !fenced[s.Number] {
			continue
		}
		since, known := b.changing[s.Number]
		if !known {
			since = now
		}
		changing[s.Number] = since
		left = max(left, settleWithin-now.Sub(since))
	}
	b.changing = changing
	return left
}

// slotMap merges the initial and the published claims. It keeps the map for as long as they give the same.
func (b *viewBuilder) slotMap(f clusterFacts) *slot.Map {
	if b.slots != nil && b.topology == f.topology && b.published == f.published {
		return b.slots
	}
	m := f.topology.InitialMap()
	if f.topology != nil {
		m.Merge(f.published)
	}
	if b.topology, b.published = f.topology, f.published; b.slots == nil || *m != *b.slots {
		b.slots, b.owners = m, nil
		for _, a := range cluster.Assignments(m) {
			if at, listed := slices.BinarySearch(b.owners, a.Shard); !listed {
				b.owners = slices.Insert(b.owners, at, a.Shard)
			}
		}
	}
	return b.slots
}

// shard describes one shard. A registration's role counts for nothing against primary: it outlives its process.
func (b *viewBuilder) shard(number int, primary etcdfence.Primary, nodes []etcdfence.NodeInfo) cluster.Shard {
	s := cluster.Shard{Number: number, ID: cluster.ShardID(b.cluster, number)}
	last, known := b.last[number]
	last.node.Health = cluster.Failed
	for _, i := range nodes {
		n := cluster.Node{ID: cluster.NodeID(b.cluster, i.ID), Endpoint: endpointOf(i.Cluster), Offset: i.Applied}
		switch {
		case i.ID == primary.NodeID:
			last, known = lastPrimary{n, primary.Epoch}, true
		case i.Role == RolePrimary.String():
			n.Health = cluster.Failed
		case i.Role == RoleLoading.String():
			n.Health = cluster.Loading
		}
		s.Replicas = append(s.Replicas, n)
	}
	if known {
		b.last[number], s.Primary, s.Epoch = last, &last.node, last.epoch
		s.Replicas = slices.DeleteFunc(s.Replicas, func(n cluster.Node) bool { return n.ID == last.node.ID })
	}
	slices.SortFunc(s.Replicas, func(a, b cluster.Node) int { return strings.Compare(a.ID, b.ID) })
	return s
}

// endpointOf is the inverse of clusterAddresses.
func endpointOf(c etcdfence.NodeCluster) cluster.Endpoint {
	host, _ := splitAddress(c.Address)
	at := cluster.Endpoint{IP: host, TLSPort: port(c.TLSAddress), Hostname: c.Hostname}
	if c.Address != c.TLSAddress {
		at.Port = port(c.Address)
	}
	return at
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
	c.StandalonePort, c.Member, c.Etcd = n.cfg.standalonePort(), n.topology.member.Load(), n.shard.Etcd()
	c.MaxMemory, c.Databases, c.ManagedParameters = n.engine.Limits.Memory.Load(), n.cfg.Databases, n.cfg.ManagedParameters
	return c
}
