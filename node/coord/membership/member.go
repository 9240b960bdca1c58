package membership

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/relay"
)

// removedLinger is how long a running node of a removed shard still redirects clients that have an old slot map.
const removedLinger = 10 * time.Second

// Config identifies a node and says how it was started.
type Config struct {
	Cluster, NodeID string
	Shard           int
	ClusterMode     bool
	StandalonePort  string // a setting that lets the node serve standalone clients, or ""
}

// Etcd is the part of etcdfence.Cluster that a Member reads.
type Etcd interface {
	CheckNodeID(ctx context.Context, id string, shard int) error
	Topology(context.Context) (*etcdfence.Topology, error)
	WatchTopology(context.Context, func(*etcdfence.Topology) error) error
	WatchPrimaries(context.Context, func(map[int]etcdfence.Primary)) error
	WatchSlotMap(context.Context, func(merged *slot.Map, fenced map[int]bool)) error
}

// Env is what a Member needs of its node.
type Env struct {
	Etcd   Etcd
	Logger *slog.Logger
	// Leader tracks the primary of the node's shard. Waking it rebuilds the view.
	Leader *relay.Shard

	Leads    func() bool               // the node is the primary
	Writes   func() bool               // the node knows that its region writes the shard
	CaughtUp func() bool               // the node has caught up with the log since it loaded
	Self     func() etcdfence.NodeInfo // its ID, shard, role, position and cluster addresses
	// Data reports whether the node's data says which slots the shard owns, or else has keys. It waits for the engine.
	Data func() (ownership, unownedKeys bool)

	AssignSlots   func(context.Context, slot.Set) error // logs the shard's first slots
	EndFeeds      func()                                // stops sending messages to the other nodes
	ViewChanged   func()                                // Directory.View has changed
	JoinedChanged func()                                // Directory.Joined has changed
}

// Member follows the cluster's state in etcd, and stops a node that may not serve under it.
type Member struct {
	cfg  Config
	env  Env
	dir  *Directory
	mesh *Mesh

	legacy  atomic.Bool // the shard was found with data and without ownership; never reset
	refused chan error  // the data has turned out not to belong in the cluster; capacity 1
}

// New returns the Member that updates dir and mesh. Outside cluster mode, mesh is nil.
func New(cfg Config, dir *Directory, mesh *Mesh, env Env) *Member {
	return &Member{cfg: cfg, env: env, dir: dir, mesh: mesh, refused: make(chan error, 1)}
}

// Tasks are the functions that the node must run, each in its own goroutine. The node must stop once one fails.
func (m *Member) Tasks() []func(context.Context) error {
	tasks := []func(context.Context) error{m.watchTopology, m.awaitRefusal}
	if m.cfg.ClusterMode {
		tasks = append(tasks, m.watchPrimaries, m.watchPublishedSlots, m.KeepView, m.mesh.Feeds.Run, m.mesh.Search.Run)
	}
	return tasks
}

// SetNodes records the registrations of the cluster's nodes.
func (m *Member) SetNodes(all []etcdfence.NodeInfo) {
	m.learn(func(f *clusterFacts) { f.nodes = all })
}

// learn records a change, and wakes KeepView.
func (m *Member) learn(change func(*clusterFacts)) {
	m.dir.update(change)
	m.env.Leader.Wake()
}

// watchTopology follows the topology until ctx ends, or until the node may not serve under it.
func (m *Member) watchTopology(ctx context.Context) error {
	return m.env.Etcd.WatchTopology(ctx, func(t *etcdfence.Topology) error {
		if m.env.Writes() { // a standby's topology goes back if a promotion has discarded a resharding
			t = keepLostShards(m.dir.Topology(), t)
		}
		m.learn(func(f *clusterFacts) { f.topology, f.topologyRead = t, true })
		serving := m.env.CaughtUp()
		err := m.check(t, serving)
		if serving && errors.Is(err, ErrShardRemoved) {
			m.env.Logger.Info("the shard was removed from the cluster; redirecting clients, then exiting", "in", removedLinger)
			m.env.EndFeeds() // the other nodes no longer ask for its messages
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

func (m *Member) watchPrimaries(ctx context.Context) error {
	return m.env.Etcd.WatchPrimaries(ctx, func(all map[int]etcdfence.Primary) {
		m.learn(func(f *clusterFacts) { f.primaries = all })
	})
}

func (m *Member) watchPublishedSlots(ctx context.Context) error {
	return m.env.Etcd.WatchSlotMap(ctx, func(merged *slot.Map, fenced map[int]bool) {
		m.learn(func(f *clusterFacts) { f.published, f.fenced = merged, fenced })
	})
}

// AssignSlots logs the slots that the topology gives a new shard: none, unless the cluster was created with it. A
// shard 0 that starts with all slots needs no entry.
func (m *Member) AssignSlots(ctx context.Context) error {
	var slots slot.Set
	if entry := m.dir.Topology().Shard(m.cfg.Shard); entry != nil {
		slots = entry.Initial
	}
	if m.cfg.Shard == 0 && slots.Len() == slot.Count {
		return nil
	}
	return m.env.AssignSlots(ctx, slots)
}
