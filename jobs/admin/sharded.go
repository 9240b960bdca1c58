package admin

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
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

// shardsAtOnce is how many shards Overview reads concurrently.
const shardsAtOnce = 16

// Overview returns the status of the members of a cluster, and of shards that are about to join, with only their
// membership, nodes, log positions and primary, without its lease. It also returns the nodes' registrations. It reads
// only etcd, and an unavailable additional etcd is no error.
func (c Cluster) Overview(ctx context.Context) (*Status, []etcdfence.NodeInfo, error) {
	s, nodes, err := c.sharding(ctx)
	if err != nil {
		return nil, nil, err
	}
	status, numbers := s.status(c.Name, nodes), s.layout.Members()
	for _, n := range nodes {
		if n.Shard >= 0 && s.layout.Shard(n.Shard) == nil {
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
				fence := c.Shard(shard.Shard).Fence
				st, err := fence.State(ctx)
				if err != nil {
					return err
				}
				shard.setState(st)
				shard.Gap, err = fence.Gap(ctx)
				return err
			})
		}
	}
	return status, nodes, reads.Wait()
}

// Sharded reports whether the cluster is sharded.
func (s *Status) Sharded() bool { return len(s.Shards) > 0 && s.Shards[0].Membership != nil }

// sharding is what etcd knows of the shards.
type sharding struct {
	cluster  string
	layout   clusterlog.Layout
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
	s.cluster, s.etcds = c.Name, c.etcds
	if s.layout, err = c.Layout(ctx); !s.layout.Sharded() {
		return s, nodes, err
	}
	if s.slots, err = c.available().Slots(ctx); err == nil {
		s.requests, err = c.available().Moves(ctx)
	}
	return s, nodes, err
}

// status returns a Status without its shards.
func (s sharding) status(cluster string, nodes []etcdfence.NodeInfo) *Status {
	status := &Status{Cluster: cluster, Etcds: s.etcds}
	if !s.layout.Sharded() {
		return status
	}
	status.Unowned = slot.All()
	for _, number := range s.layout.Members() {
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

// shard returns what is known of a shard without reading its own keys.
func (s sharding) shard(number int, nodes []etcdfence.NodeInfo) ShardStatus {
	etcd := s.etcds.Of(number)
	if s.etcds == nil && s.layout.Sharded() {
		etcd.Name = etcdset.Main
	}
	return ShardStatus{Shard: number, Membership: s.membership(number), Nodes: nodesOf(s.cluster, number, nodes), Etcd: etcd.Name, EtcdError: etcd.Error}
}

// membership is nil if the cluster is not sharded.
func (s sharding) membership(shard int) *Membership {
	if !s.layout.Sharded() {
		return nil
	}
	m := &Membership{}
	if entry := s.layout.Shard(shard); entry != nil {
		if m.State = entry.State; s.slots[shard] == nil && entry.State != etcdfence.Removed && s.etcds.Of(shard).Error == "" {
			// The shard is new, or its etcd has lost data. The others know of the slots that it has given or received.
			m.Slots = s.layout.Owners(s.slots).Owned(shard)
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
