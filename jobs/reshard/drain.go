package reshard

import (
	"context"
	"slices"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// Draining returns the shards that live in a draining etcd cluster. It returns ErrRefused if there are some, and no
// other etcd cluster could take their replacements.
func (c *Coordinator) Draining(ctx context.Context) ([]int, error) {
	shards, err := c.cluster.DrainingShards(ctx)
	if err != nil || len(shards) == 0 {
		return nil, err
	}
	all, err := etcdset.List(ctx, c.cfg.Etcd)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(all, func(e etcdset.Etcd) bool { return !e.Draining }) {
		return nil, refuse("every etcd cluster is draining; register another one first")
	}
	return shards, nil
}

// markDraining sets Draining in a cluster's shards. A spare shard that lives in a draining etcd cluster cannot join.
func (c *Coordinator) markDraining(ctx context.Context, cluster *Cluster) error {
	all, err := etcdset.List(ctx, c.cfg.Etcd)
	if err != nil {
		return err
	}
	placed, err := c.cluster.Placement(ctx)
	if err != nil {
		return err
	}
	draining := func(s Shard) bool {
		return slices.ContainsFunc(all, func(e etcdset.Etcd) bool { return e.Draining && e.Name == placed.Etcd(s.Number) })
	}
	for i, s := range cluster.Shards {
		cluster.Shards[i].Draining = draining(s)
	}
	cluster.Spare = slices.DeleteFunc(cluster.Spare, draining)
	return nil
}
