package switchover

import (
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// reshardingObstacle says why the set of shards is not ready for a switchover.
func reshardingObstacle(ctx context.Context, c *clusterlog.Cluster) (string, error) {
	job, err := reshard.Open(reshard.Config{Etcd: c.Etcd, Cluster: c.Name}).Last(ctx)
	if err != nil {
		return "", err
	}
	moves, err := c.Fence.Moves(ctx)
	if err != nil {
		return "", err
	}
	if job.Unfinished() || slices.ContainsFunc(moves, func(m etcdfence.Move) bool { return !m.Finished() }) {
		return "a resharding is unfinished; finish it with `redoubt reshard --resume`, or cancel it", nil
	}
	spare, err := spareShards(ctx, c)
	for _, n := range spare {
		// The other region could begin a second log under this number.
		if st, err := c.Shard(n).Fence.State(ctx); err != nil {
			return "", err
		} else if st.Tail > 0 {
			return fmt.Sprintf("shard %d has a log but has not joined the cluster, so it is not mirrored; add it with `redoubt reshard`", n), nil
		}
	}
	return "", err
}

// spareShards returns the shards in the bucket that have never joined the cluster.
func spareShards(ctx context.Context, c *clusterlog.Cluster) ([]int, error) {
	t, err := c.Fence.Topology(ctx)
	if err != nil {
		return nil, err
	}
	stored, err := c.Store.Shards(ctx)
	return slices.DeleteFunc(stored, func(n int) bool { return t.Shard(n) != nil }), err
}

// dropResharding deletes a deposed region's resharding job and move requests, which belong to the lost history.
// That also stops the job's coordinator.
func (r round) dropResharding(ctx context.Context) error {
	prefix := etcdkeys.Cluster(r.cfg.Cluster.Name)
	resp, err := r.cfg.Cluster.Etcd.Txn(ctx).If(r.unchanged).
		Then(clientv3.OpDelete(prefix+etcdkeys.Reshard), clientv3.OpDelete(prefix+etcdkeys.Moves, clientv3.WithPrefix())).Commit()
	if err == nil && !resp.Succeeded {
		return errOvertaken
	}
	return err
}

// activateMembers ends the joining and leaving of shards, as a recovery does: their job was in the other region.
func (r round) activateMembers(ctx context.Context) error {
	fence := r.cfg.Cluster.Fence
	t, err := fence.Topology(ctx)
	if err != nil || !slices.ContainsFunc(t.Members(), func(n int) bool { return t.Shard(n).State != etcdfence.Active }) {
		return err
	}
	_, err = fence.UpdateTopology(ctx, func(t *etcdfence.Topology) error {
		for _, n := range t.Members() {
			t.Shard(n).State = etcdfence.Active
		}
		return nil
	}, r.unchanged)
	return err
}
