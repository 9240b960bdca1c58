package membership

import (
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/relay/cluster"
)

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
		case i.Role == engine.Primary.String():
			n.Health = cluster.Failed
		case i.Role == engine.Loading.String():
			n.Health = cluster.Loading
		}
		s.Replicas = append(s.Replicas, n)
	}
	if known {
		b.last[number], s.Primary, s.Epoch = last, &last.node, last.epoch
		s.Replicas = slices.DeleteFunc(s.Replicas, func(n cluster.Node) bool { return n.ID == last.node.ID })
		s.PrimaryRegistered = len(s.Replicas) < len(nodes)
	}
	slices.SortFunc(s.Replicas, func(a, b cluster.Node) int { return strings.Compare(a.ID, b.ID) })
	return s
}

// endpointOf returns where cluster clients reach a registered node.
func endpointOf(c etcdfence.NodeCluster) cluster.Endpoint {
	host, port := splitAddress(c.Address)
	_, tlsPort := splitAddress(c.TLSAddress)
	at := cluster.Endpoint{IP: host, TLSPort: tlsPort, Hostname: c.Hostname}
	if c.Address != c.TLSAddress {
		at.Port = port
	}
	return at
}

// splitAddress returns port 0 for an address that has none.
func splitAddress(address string) (host string, port int) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return address, 0
	}
	port, _ = strconv.Atoi(text)
	return host, port
}
