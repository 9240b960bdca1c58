package reconcile

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/reshard"
)

// Sharding is Shards that can run clusters in cluster mode.
type Sharding interface {
	// Layout needs only the main etcd.
	Layout(ctx context.Context, cluster string) (Layout, error)
	// Slots returns the slots of each shard that has published them. It needs all of the cluster's etcds.
	Slots(ctx context.Context, cluster string) (map[int]string, error)
	// Reshard runs one resharding to its end, under the fence. That is the unfinished one, which is cancelled if it has
	// another goal, or else a new one.
	Reshard(ctx context.Context, r ReshardRequest) error
}

// ReshardRequest asks for a number of shards, none of them in a draining etcd.
type ReshardRequest struct {
	Cluster        string
	Shards         int
	BytesPerSecond int64 // 0: no limit
	// Prepare creates a new shard, before the topology lists it. It may be called again for the same shard.
	Prepare  func(ctx context.Context, shard int) error
	Progress func(spec.ReshardingStatus)
}

var _ Sharding = EtcdShards{}

// Layout implements Sharding. It reads the resharding first, so the topology includes all that a finished one has done.
func (s EtcdShards) Layout(ctx context.Context, cluster string) (l Layout, err error) {
	coordinator := reshard.Open(reshard.Config{Etcd: s.Client, Cluster: cluster})
	job, err := coordinator.Last(ctx)
	if err != nil {
		return l, err
	}
	if job != nil {
		l.Resharding = Resharding{Shards: job.Goal.Shards, Unfinished: job.Unfinished(), Cancelled: job.State == reshard.Cancelled}
	}
	c := s.cluster(cluster)
	if l.Topology, err = c.Topology(ctx); err != nil {
		return l, err
	}
	placed, err := c.Placement(ctx)
	if err != nil {
		return l, err
	}
	l.Etcd = map[int]string{}
	for _, n := range l.Topology.Members() {
		l.Etcd[n] = placed.Etcd(n)
	}
	if l.Draining, err = coordinator.Draining(ctx); errors.Is(err, reshard.ErrRefused) {
		err = nil // they have nowhere to go
	}
	return l, err
}

// Slots implements Sharding.
func (s EtcdShards) Slots(ctx context.Context, cluster string) (map[int]string, error) {
	published, err := s.cluster(cluster).Slots(ctx)
	if err != nil {
		return nil, err
	}
	slots := make(map[int]string, len(published))
	for n, state := range published {
		slots[n] = state.Owned().String()
	}
	return slots, nil
}

// Reshard implements Sharding.
func (s EtcdShards) Reshard(ctx context.Context, r ReshardRequest) error {
	l, err := s.Layout(ctx, r.Cluster)
	if err != nil {
		return err
	}
	c := reshard.Open(reshard.Config{Etcd: s.Client, Cluster: r.Cluster, StartsNodes: true, Prepare: r.Prepare, Guards: []clientv3.Cmp{s.Fence.Holds()}})
	switch last := l.Resharding; {
	case last.Unfinished && last.Shards == r.Shards:
		err = c.Resume(ctx, &r.BytesPerSecond)
	case last.Unfinished:
		err = c.Cancel(ctx)
	default:
		// A plan without moves is stored too, so that it replaces a cancelled one.
		var job *reshard.Job
		if job, err = c.Plan(ctx, reshard.Goal{Shards: r.Shards, Drain: len(l.Draining) > 0}); err == nil {
			err = c.Start(ctx, job, r.BytesPerSecond)
		}
	}
	if errors.Is(err, etcdfence.ErrGuard) {
		return s.Fence.Lost()
	} else if err != nil {
		return err
	}
	var reported time.Time
	_, err = c.Finish(ctx, func(p reshard.Progress) {
		if time.Since(reported) >= hurry { // each report is written to the status
			reported = time.Now()
			r.Progress(describeProgress(p))
		}
	})
	return err
}

func describeProgress(p reshard.Progress) spec.ReshardingStatus {
	if p.Job.State == reshard.Cancelling {
		what := "the previous resharding to be cancelled"
		if p.Waiting != "" {
			what += ", which waits for " + p.Waiting
		}
		return spec.ReshardingStatus{WaitingFor: what}
	}
	return spec.ReshardingStatus{SlotsMoved: p.Slots, SlotsTotal: p.TotalSlots, BytesMoved: p.Bytes, BytesTotal: p.TotalBytes, WaitingFor: p.Waiting}
}
