package admin

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Membership is a shard's place in a sharded cluster.
type Membership struct {
	// State is empty for a shard that has nodes and has not joined yet.
	State etcdfence.ShardState `json:"state,omitempty"`
	Slots slot.Set             `json:"slots"`
	Moves []MoveStatus         `json:"moves,omitempty"`
	// Recovering reports that the shard holds requests until all other shards have acknowledged its recovery.
	Recovering bool `json:"recovering,omitempty"`
}

// MoveStatus is a move of slots that a shard takes part in.
type MoveStatus struct {
	Slots  slot.Set `json:"slots"`
	Source int      `json:"source"`
	Target int      `json:"target"`
	Phase  string   `json:"phase"` // of this shard
}

// Migration is a request to move slots, and how far it has come.
type Migration struct {
	ID        string              `json:"id"`
	Slots     slot.Set            `json:"slots"`
	Source    int                 `json:"source"`
	Target    int                 `json:"target"`
	Phase     etcdfence.MovePhase `json:"phase"`
	Cancelled bool                `json:"cancelled,omitempty"`
	Attempts  int                 `json:"attempts"`
	Reason    string              `json:"reason,omitempty"` // why the last attempt was aborted
	etcdfence.MoveProgress
	// StalledSeconds is the time since it last advanced. Measure sets it if the source is selected and its primary answers.
	StalledSeconds int64 `json:"stalled_seconds,omitempty"`
}

// shardsAtOnce is how many shards Layout reads concurrently.
const shardsAtOnce = 16

// Layout returns the status of the members of a cluster, and of shards that are about to join, with only their
// membership, nodes, log positions and primary, without its lease. It also returns the nodes' registrations. It reads
// only etcd, and an unavailable additional etcd is no error.
func (c Cluster) Layout(ctx context.Context) (*Status, []etcdfence.NodeInfo, error) {
	s, nodes, err := c.sharding(ctx)
	if err != nil {
		return nil, nil, err
	}
	status, numbers := s.status(c.Name, nodes), s.topology.Members()
	for _, n := range nodes {
		if n.Shard >= 0 && s.topology.Shard(n.Shard) == nil {
			numbers = append(numbers, n.Shard)
		}
	}
	slices.Sort(numbers)
	for _, number := range slices.Compact(numbers) {
		status.Shards = append(status.Shards, s.shard(number, nodes))
	}
	var reads errgroup.Group
	reads.SetLimit(shardsAtOnce)
	for i := range status.Shards {
		if shard := &status.Shards[i]; shard.EtcdError == "" {
			reads.Go(func() error {
				st, err := c.Shard(shard.Shard).Fence().State(ctx)
				shard.setState(st)
				return err
			})
		}
	}
	return status, nodes, reads.Wait()
}

// RestorableFrom returns the earliest moment to which a sharded cluster can be restored, or zero. It may need every
// etcd of the cluster.
func (c Cluster) RestorableFrom(ctx context.Context) (time.Time, error) {
	topology, err := c.fence().Topology(ctx)
	if topology == nil {
		return time.Time{}, err
	}
	return c.Snapshots().ClusterReach(ctx, topology, func(shard int) snapshot.Head { return c.Shard(shard).Fence() })
}

// Sharded reports whether the cluster is sharded.
func (s *Status) Sharded() bool { return len(s.Shards) > 0 && s.Shards[0].Membership != nil }

// Selected returns the numbers of the selected shards. Unlike Selection.Of, it includes the members of a sharded
// cluster that have no nodes.
func (c Cluster) Selected(ctx context.Context, shards Selection, nodes []etcdfence.NodeInfo) ([]int, error) {
	topology, err := c.fence().Topology(ctx)
	return sharding{topology: topology}.selected(shards, nodes), err
}

// sharding is what etcd knows of the shards. Its topology is nil if the cluster is not sharded.
type sharding struct {
	topology *etcdfence.Topology
	slots    etcdfence.Slots
	requests []etcdfence.Move
	etcds    Etcds
}

func (c Cluster) sharding(ctx context.Context) (s sharding, nodes []etcdfence.NodeInfo, err error) {
	if c, err = c.Survey(ctx); err == nil {
		nodes, err = c.Nodes(ctx)
	}
	if err != nil {
		return s, nil, err
	}
	s.etcds = c.etcds
	if s.topology, err = c.fence().Topology(ctx); s.topology == nil {
		return s, nodes, err
	}
	if s.slots, err = c.fence().Slots(ctx); err == nil {
		s.requests, err = c.fence().Moves(ctx)
	}
	return s, nodes, err
}

// status returns a Status without its shards.
func (s sharding) status(cluster string, nodes []etcdfence.NodeInfo) *Status {
	status := &Status{Cluster: cluster, Etcds: s.etcds}
	if s.topology == nil {
		return status
	}
	status.Unowned = slot.All()
	for _, number := range s.topology.Members() {
		m := s.membership(number)
		status.Unowned = status.Unowned.Minus(m.Slots)
		for _, move := range m.Moves {
			if slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Shard == move.Target && n.Role == "primary" }) {
				status.Unowned = status.Unowned.Minus(move.Slots)
			}
		}
	}
	if s.etcds.Err() != nil {
		status.Unreachable, status.Unowned = status.Unowned, slot.Set{}
	}
	for _, r := range s.requests {
		status.Migrations = append(status.Migrations, Migration{
			ID: r.ID, Slots: r.Slots, Source: r.Source, Target: r.Target, Phase: r.Phase,
			Cancelled: r.Cancelled, Attempts: r.Attempts, Reason: r.Reason, MoveProgress: r.Progress,
		})
	}
	return status
}

// selected is Selection.Of, with the members of a sharded cluster that have no nodes.
func (s sharding) selected(shards Selection, nodes []etcdfence.NodeInfo) []int {
	numbers := shards.Of(nodes)
	if s.topology == nil || shards.Only {
		return numbers
	}
	if len(nodes) == 0 {
		numbers = nil
	}
	return slices.Compact(slices.Sorted(slices.Values(append(numbers, s.topology.Members()...))))
}

// shard returns what is known of a shard without reading its own keys.
func (s sharding) shard(number int, nodes []etcdfence.NodeInfo) ShardStatus {
	etcd := s.etcds.Of(number)
	if s.etcds == nil && s.topology != nil {
		etcd.Name = etcdset.Main
	}
	return ShardStatus{Shard: number, Membership: s.membership(number), Nodes: nodesOf(number, nodes), Etcd: etcd.Name, EtcdError: etcd.Error}
}

// membership is nil if the cluster is not sharded.
func (s sharding) membership(shard int) *Membership {
	if s.topology == nil {
		return nil
	}
	m := &Membership{}
	if entry := s.topology.Shard(shard); entry != nil {
		if m.State = entry.State; s.slots[shard] == nil && entry.State != etcdfence.Removed && s.etcds.Of(shard).Error == "" {
			// The shard is new, or its etcd has lost data. The others know of the slots that it has given or received.
			owners := s.topology.InitialMap()
			owners.Merge(s.slots.Map())
			m.Slots = owners.Owned(shard)
		}
	}
	if published := s.slots[shard]; published != nil {
		m.Slots, m.Recovering = published.Owned(), published.Comparing
		for _, move := range published.Moves() {
			m.Moves = append(m.Moves, MoveStatus{move.Slots, move.Source, move.Target, string(move.Phase)})
		}
	}
	return m
}
