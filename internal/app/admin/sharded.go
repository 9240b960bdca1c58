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
}

// MoveStatus is a move of slots that a shard takes part in.
type MoveStatus struct {
	Slots  slot.Set `json:"slots"`
	Source int      `json:"source"`
	Target int      `json:"target"`
	Phase  string   `json:"phase"` // of this shard
}

// sharding is what etcd knows of the shards. Its topology is nil if the cluster is not sharded.
type sharding struct {
	topology *etcdfence.Topology
	slots    etcdfence.Slots
}

func (c Cluster) sharding(ctx context.Context) (s sharding, err error) {
	if s.topology, err = c.fence().Topology(ctx); s.topology != nil {
		s.slots, err = c.fence().Slots(ctx)
	}
	return s, err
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
		m.Slots = published.Owned()
		for _, move := range published.Moves() {
			m.Moves = append(m.Moves, MoveStatus{move.Slots, move.Source, move.Target, string(move.Phase)})
		}
	}
	return m
}
