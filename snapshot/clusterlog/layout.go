package clusterlog

import (
	"context"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// Layout is the shards that a cluster has and has had. The zero value is a standalone cluster, whose shard is number 0.
type Layout struct {
	topology   *etcdfence.Topology
	standalone int // the shard's number, if there is no topology
}

// Layout reads the present layout with one request to the main etcd.
func (c *Cluster) Layout(ctx context.Context) (Layout, error) {
	t, err := c.Fence.Topology(ctx)
	return LayoutOf(t), err
}

// LayoutOf returns the layout of a topology, which is nil for a standalone cluster.
func LayoutOf(t *etcdfence.Topology) Layout { return Layout{topology: t} }

// Standalone returns the layout of a standalone cluster whose nodes run with a shard number. Several of those can
// share a name. They are independent, and each has all slots.
func Standalone(shard int) Layout { return Layout{standalone: shard} }

// OrStandalone returns l if it is sharded, and otherwise Standalone(shard).
func (l Layout) OrStandalone(shard int) Layout {
	if l.Sharded() {
		return l
	}
	return Standalone(shard)
}

// Sharded reports whether slots can move between shards. A sharded cluster may have a single shard.
func (l Layout) Sharded() bool { return l.topology != nil }

// Shards lists every shard that has ever joined, in ascending order. The caller must not change the list.
func (l Layout) Shards() []etcdfence.ShardEntry { return l.all().Shards }

// Shard returns a shard's entry, or nil if it has never joined.
func (l Layout) Shard(number int) *etcdfence.ShardEntry { return l.all().Shard(number) }

// Members returns the numbers of the shards that have not been removed, in ascending order.
func (l Layout) Members() []int { return l.all().Members() }

// Removed reports whether a shard has joined and has been removed since.
func (l Layout) Removed(number int) bool {
	entry := l.Shard(number)
	return entry != nil && entry.State == etcdfence.Removed
}

// Owners returns the owner of every slot, according to what the shards have published.
func (l Layout) Owners(published etcdfence.Slots) *slot.Map {
	owners := l.all().InitialMap()
	owners.Merge(published.Map())
	return owners
}

func (l Layout) all() *etcdfence.Topology {
	if l.Sharded() {
		return l.topology
	}
	return &etcdfence.Topology{Shards: []etcdfence.ShardEntry{{Number: l.standalone, State: etcdfence.Active, Initial: slot.All()}}}
}

// ShardError names the shard in an error, if the cluster is sharded. It returns nil for nil.
func (l Layout) ShardError(shard int, err error) error {
	if err == nil || !l.Sharded() {
		return err
	}
	return fmt.Errorf("shard %d: %w", shard, err)
}

// Selection is the value of --shard. The zero value selects the whole cluster.
type Selection struct {
	Shard int  // without Only, it counts only for a standalone cluster that has no nodes
	Only  bool // select Shard alone
}

// Select returns the selected shards in ascending order. The whole cluster is the shards that have one of nodes,
// and the members of a sharded cluster.
func (l Layout) Select(s Selection, nodes []etcdfence.NodeInfo) (shards []int) {
	if s.Only || !l.Sharded() && len(nodes) == 0 {
		return []int{s.Shard}
	}
	if l.Sharded() {
		shards = l.Members()
	}
	for _, n := range nodes {
		shards = append(shards, n.Shard)
	}
	slices.Sort(shards)
	return slices.Compact(shards)
}
