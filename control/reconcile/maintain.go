package reconcile

import (
	"context"
	"fmt"
	"time"
)

// ShardedSnapshotter is a Snapshotter that can work on sharded clusters.
type ShardedSnapshotter interface {
	// InitializeCluster creates all shards of a new cluster, empty or with the keys of RDB files. If an earlier call
	// has got far enough to fix the number of shards, it finishes that one.
	InitializeCluster(ctx context.Context, cluster string, shards int, rdb []string, progress func(string)) error
	// InitializeClusterFrom is InitializeCluster with the data of another cluster at some moment.
	InitializeClusterFrom(ctx context.Context, cluster string, shards int, from Origin, progress func(string)) error
	// Maintain takes a system snapshot of each shard that is due, given its log since the last one and that one's age.
	// It then deletes what the retention does not need, also of removed shards. These snapshots are not resources.
	Maintain(ctx context.Context, cluster string, due func(l Log, age time.Duration) bool, progress func(string)) error
}

// GuardedSnapshotter is a ShardedSnapshotter whose snapshots may wait long for a machine.
type GuardedSnapshotter interface {
	// Guarded returns one whose Maintain calls mayCleanUp after each snapshot, and deletes nothing for that shard unless it agrees.
	Guarded(mayCleanUp func(context.Context) bool) ShardedSnapshotter
}

// errOneShard is the error of a Snapshotter that is no ShardedSnapshotter.
var errOneShard = fmt.Errorf("%w: this control plane can only create clusters with one shard", ErrPermanent)

const maintainShards JobKind = "maintain"

// maintain runs ShardedSnapshotter.Maintain in the background, unless it is running. The next call retries a failure.
func (d *Driver) maintain(c *Cluster, retention time.Duration, slow slowReplays) {
	s, ok := d.snapshotter(c.encryption()).(ShardedSnapshotter)
	if !ok {
		return
	}
	name, policy, a := c.Name, d.cfg.Policy.withDefaults(), StartJob{Key: string(maintainShards), Kind: maintainShards}
	due := func(l Log, age time.Duration) bool {
		return policy.tooLong(l, slow) || retention > 0 && l.Bytes > 0 && age >= day
	}
	unneeded := func(ctx context.Context) bool {
		err := d.unneeded(ctx, name)
		if err != nil {
			d.log.Info("postponing the shards' snapshots and clean-up", "cluster", name, "why", err)
		}
		return err == nil
	}
	if g, ok := s.(GuardedSnapshotter); ok {
		s = g.Guarded(unneeded)
	}
	d.jobs.Forget(name, a.Key)
	d.run(name, a, func(ctx context.Context, progress func(string)) (any, error) {
		if !unneeded(ctx) {
			return nil, nil
		}
		err := s.Maintain(ctx, name, due, progress)
		if err != nil && ctx.Err() == nil {
			// The job's error is logged whether or not this succeeds.
			_ = d.cfg.Store.AddEvent(ctx, keyCluster+name, Event{Warning: true, Reason: "Snapshot", Message: fmt.Sprintf("cannot %s: %v", a, err)})
		}
		return nil, err
	})
}
