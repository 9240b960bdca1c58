package membership

import (
	"sync"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/relay/cluster"
)

// Directory is what a node knows of its cluster. The zero value knows nothing.
type Directory struct {
	mu    sync.Mutex
	facts clusterFacts

	// Member.KeepView derives these from the facts.
	view   atomic.Pointer[cluster.View]
	peers  atomic.Pointer[[]etcdfence.NodeInfo]
	joined atomic.Bool
}

// clusterFacts is the latest of each watch. Its values are replaced, never changed.
type clusterFacts struct {
	topologyRead bool
	topology     *etcdfence.Topology
	published    *slot.Map
	fenced       map[int]bool // the shards that are about to release slots
	primaries    map[int]etcdfence.Primary
	nodes        []etcdfence.NodeInfo
}

func (f *clusterFacts) complete() bool {
	return f.topologyRead && f.published != nil && f.primaries != nil && f.nodes != nil
}

// View implements cluster.Source.
func (d *Directory) View() *cluster.View { return d.view.Load() }

// Topology is nil until it has been read, and in a cluster that has none.
func (d *Directory) Topology() *etcdfence.Topology { return d.current().topology }

// Registered returns the topology and the nodes of all shards. known is false until both have been read.
func (d *Directory) Registered() (_ *etcdfence.Topology, _ []etcdfence.NodeInfo, known bool) {
	f := d.current()
	return f.topology, f.nodes, f.topologyRead && f.nodes != nil
}

// Joined reports whether the node's shard is part of the cluster. It is false outside cluster mode.
func (d *Directory) Joined() bool { return d.joined.Load() }

// Peers are the other nodes of the cluster that this one accepts on the channel; none unless in cluster mode.
func (d *Directory) Peers() []etcdfence.NodeInfo {
	if all := d.peers.Load(); all != nil {
		return *all
	}
	return nil
}

func (d *Directory) current() clusterFacts {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.facts
}

func (d *Directory) update(change func(*clusterFacts)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change(&d.facts)
}
