package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/internal/cluster"
	"github.com/redoubtdb/redoubt/node/internal/fanout"
	"github.com/redoubtdb/redoubt/node/internal/feed"
)

// ErrShardRemoved is returned by Run when the node's shard is no longer part of its cluster.
var ErrShardRemoved = errors.New("the shard was removed from the cluster")

// removedLinger is how long a running node of a removed shard still redirects clients that have an old slot map.
const removedLinger = 10 * time.Second

// topology is what a node knows of the other shards. Every node watches the topology key. A node in cluster mode also
// watches the published slots and the announced primaries, whatever the number of shards.
type topology struct {
	mu     sync.Mutex
	facts  clusterFacts
	legacy bool // the shard was found with data and without ownership

	refused chan error // the data has turned out not to belong in the cluster; capacity 1

	view   atomic.Pointer[cluster.View]
	nodes  atomic.Pointer[[]etcdfence.NodeInfo] // the other nodes of member shards, in cluster mode
	member atomic.Bool                          // the node's shard is part of the cluster
	terms  joinTerms

	feeds  *feed.Hub                   // nil: the node is not in cluster mode
	fanout *fanout.Coordinator         // likewise
	stream atomic.Pointer[heardStream] // nil: no primary's messages are being received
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
func (t *topology) View() *cluster.View { return t.view.Load() }

func (t *topology) current() clusterFacts {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.facts
}

// learn records a change, and wakes keepView.
func (n *Node) learn(change func(*clusterFacts)) {
	n.topology.mu.Lock()
	change(&n.topology.facts)
	n.topology.mu.Unlock()
	n.leader.Wake()
}

// clusterDuties are the goroutines that Run adds in cluster mode.
func (n *Node) clusterDuties() []func(context.Context) error {
	if !n.cfg.clusterMode() {
		return nil
	}
	return []func(context.Context) error{n.watchPrimaries, n.watchPublishedSlots, n.keepView, n.topology.feeds.Run, n.topology.fanout.Run}
}

// watchTopology follows the topology until ctx ends, or until the node may not serve under it.
func (n *Node) watchTopology(ctx context.Context) error {
	return n.shard.WatchTopology(ctx, func(t *etcdfence.Topology) error {
		t = keepLostShards(n.topology.current().topology, t)
		n.learn(func(f *clusterFacts) { f.topology, f.topologyRead = t, true })
		serving := n.ready.Load()
		err := n.checkMembership(t, serving)
		if serving && errors.Is(err, ErrShardRemoved) {
			n.log.Info("the shard was removed from the cluster; redirecting clients, then exiting", "in", removedLinger)
			n.engine.Broker.Feeds.End(lastMessages) // the other nodes no longer ask for its messages
			return cmp.Or(backoff.Sleep(ctx, removedLinger), err)
		}
		return err
	})
}

// keepLostShards returns the stored topology, with the known shards that it lacks. No shard is ever unlisted, so main
// has lost data then, and the shards in other etcd clusters still serve. A rebuilt topology has a new ID.
func keepLostShards(known, stored *etcdfence.Topology) *etcdfence.Topology {
	if known == nil || stored == nil || known.ID != stored.ID {
		return cmp.Or(stored, known)
	}
	all := slices.Concat(stored.Shards, known.Shards)
	slices.SortStableFunc(all, func(a, b etcdfence.ShardEntry) int { return a.Number - b.Number })
	all = slices.CompactFunc(all, func(a, b etcdfence.ShardEntry) bool { return a.Number == b.Number })
	return &etcdfence.Topology{ID: stored.ID, Shards: all}
}

func (n *Node) watchPrimaries(ctx context.Context) error {
	return n.shard.WatchPrimaries(ctx, func(all map[int]etcdfence.Primary) {
		n.learn(func(f *clusterFacts) { f.primaries = all })
	})
}

func (n *Node) watchPublishedSlots(ctx context.Context) error {
	return n.shard.WatchSlotMap(ctx, func(merged *slot.Map, fenced map[int]bool) {
		n.learn(func(f *clusterFacts) { f.published, f.fenced = merged, fenced })
	})
}

// admitData reports whether the node may serve the data with which it has caught up. If not, Run fails.
func (n *Node) admitData() bool {
	err := n.checkMembership(n.topology.current().topology, true)
	if err != nil {
		select {
		case n.topology.refused <- err:
		default:
		}
	}
	return err == nil
}

// awaitRefusal fails once admitData has.
func (n *Node) awaitRefusal(ctx context.Context) error {
	select {
	case err := <-n.topology.refused:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// awaitMembership runs before the node registers or touches its shard. It fails if the node may not be part of the
// cluster.
func (n *Node) awaitMembership(ctx context.Context) error {
	if err := n.shard.CheckNodeID(ctx, n.cfg.NodeID, n.cfg.Shard); err != nil {
		return err
	}
	t, err := n.shard.Topology(ctx)
	if err != nil {
		return err
	}
	n.learn(func(f *clusterFacts) {
		if !f.topologyRead { // the watch may be ahead
			f.topology, f.topologyRead = t, true
		}
	})
	return n.checkMembership(t, false)
}

// checkMembership reports why the node may not serve under a topology. With caughtUp, it also examines the data.
func (n *Node) checkMembership(t *etcdfence.Topology, caughtUp bool) error {
	m := membership{shard: n.cfg.Shard, clusterMode: n.cfg.clusterMode(), standalonePort: n.cfg.standalonePort(), caughtUp: caughtUp}
	if caughtUp {
		n.engine.Lock()
		ks := n.engine.Keyspace()
		m.ownership = ks.Ownership() != nil
		unowned := !m.ownership && ks.Len() > 0
		n.engine.Unlock()
		n.topology.mu.Lock()
		n.topology.legacy = n.topology.legacy || unowned && m.shard != 0
		m.legacy = n.topology.legacy
		n.topology.mu.Unlock()
	}
	return m.check(t)
}

// membership is what decides whether a node may serve.
type membership struct {
	shard          int
	clusterMode    bool
	standalonePort string // see Config.standalonePort
	caughtUp       bool   // the next two are known
	ownership      bool   // the shard's log says which slots it owns
	legacy         bool   // it is not shard 0, and has data that was written without ownership
}

func (m membership) check(t *etcdfence.Topology) error {
	entry := t.Shard(m.shard)
	sharded := t != nil || m.ownership
	switch {
	case entry != nil && entry.State == etcdfence.Removed:
		return fmt.Errorf("%w: shard %d has no slots and its number cannot be reused. Stop its nodes, or start them with --shard %d to add a new shard",
			ErrShardRemoved, m.shard, t.NextNumber())
	case m.legacy && (m.clusterMode || entry != nil):
		return fmt.Errorf("shard %d holds a standalone database, which cannot become part of a sharded cluster. "+
			"To read it, start its nodes without --cluster-enabled. To add a shard, use a number that has no data", m.shard)
	case !sharded:
	case !m.clusterMode && entry == nil && (m.legacy || !m.caughtUp): // a separate database under the cluster's name
	case !m.clusterMode:
		return fmt.Errorf("the cluster is sharded, and shard %d owns only some of the keys: start this node with --cluster-enabled", m.shard)
	case m.standalonePort != "":
		return fmt.Errorf("the cluster is sharded, so standalone clients cannot use it: start this node with --cluster-enabled and without --%s, "+
			"and point cluster clients at --cluster-endpoint-listen or at any node", m.standalonePort)
	}
	return nil
}

// standalonePort names a setting that lets a node in cluster mode serve standalone clients, or returns "".
func (c *Config) standalonePort() string {
	switch {
	case c.ClusterListen != "":
		return "cluster-listen"
	case c.ClusterTLSListen != "":
		return "cluster-tls-listen"
	case c.PrimaryListen != "":
		return "primary-listen"
	case c.ReaderListen != "":
		return "reader-listen"
	case c.SentinelListen != "":
		return "sentinel-listen"
	}
	return ""
}
