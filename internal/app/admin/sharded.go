package admin

import (
	"context"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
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

// Layout returns the status of all shards of a sharded cluster with only their membership, nodes and primary,
// without its lease. It reads only etcd, and returns nil if the cluster is not sharded.
func (c Cluster) Layout(ctx context.Context) (*Status, error) {
	s, err := c.sharding(ctx)
	if err != nil || s.topology == nil {
		return nil, err
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	status := s.status(c.Name, nodes)
	for _, number := range s.topology.Members() {
		st, err := c.Shard(number).Fence().State(ctx)
		if err != nil {
			return nil, err
		}
		shard := ShardStatus{Shard: number, Membership: s.membership(number), Nodes: nodesOf(number, nodes)}
		if st.Leader != nil {
			shard.Leader = &LeaderStatus{Primary: primaryOf(st.Leader)}
		}
		status.Shards = append(status.Shards, shard)
	}
	return status, nil
}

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
}

func (c Cluster) sharding(ctx context.Context) (s sharding, err error) {
	if s.topology, err = c.fence().Topology(ctx); s.topology == nil {
		return s, err
	}
	if s.slots, err = c.fence().Slots(ctx); err == nil {
		s.requests, err = c.fence().Moves(ctx)
	}
	return s, err
}

// status returns a Status without its shards.
func (s sharding) status(cluster string, nodes []etcdfence.NodeInfo) *Status {
	status := &Status{Cluster: cluster}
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

// membership is nil if the cluster is not sharded.
func (s sharding) membership(shard int) *Membership {
	if s.topology == nil {
		return nil
	}
	m := &Membership{}
	if entry := s.topology.Shard(shard); entry != nil {
		if m.State = entry.State; entry.State != etcdfence.Removed {
			m.Slots = entry.Initial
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
