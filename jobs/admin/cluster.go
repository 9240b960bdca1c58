// Package admin runs operator tasks against a cluster's etcd and object storage: it reads
// the status, runs a planned failover and verifies the log.
//
// The caller supplies open clients and keeps ownership of them. Results are plain values whose
// JSON form is what `redoubt --json` prints, so their field names are stable. Nothing here reads
// flags or the environment, prints, or leaves a goroutine running. Only Failover, FinalizeUpgrade, Scrub and Measure write.
package admin

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/ownership"
)

// Cluster runs tasks on one cluster. Without a master key, only the checksums of an encrypted log are verified.
type Cluster struct {
	*clusterlog.Cluster

	etcds    Etcds // see Survey
	surveyed bool
}

// Open does no I/O.
func Open(c *clusterlog.Cluster) Cluster { return Cluster{Cluster: c} }

// available is the cluster in those etcds that Survey has not found unavailable.
func (c Cluster) available() *etcdfence.Cluster {
	var unavailable []string
	for _, e := range c.etcds {
		if e.Error != "" {
			unavailable = append(unavailable, e.Name)
		}
	}
	return c.Fence.Without(unavailable...)
}

// Nodes lists the registered nodes of all shards.
func (c Cluster) Nodes(ctx context.Context) ([]etcdfence.NodeInfo, error) {
	return c.available().Nodes(ctx)
}

// Shard returns a handle for one shard; it does no I/O.
func (c Cluster) Shard(number int) Shard { return Shard{c.Cluster.Shard(number), c.Cluster} }

// Shard is one shard of a Cluster.
type Shard struct {
	clusterlog.Shard
	cluster *clusterlog.Cluster
}

// State reads the shard from etcd. It returns ErrNotFound if the shard was never initialized.
func (s Shard) State(ctx context.Context) (etcdfence.State, error) {
	st, err := s.Fence.State(ctx)
	if err == nil && !st.Initialized {
		err = s.notFound(ctx)
	}
	return st, err
}

// notFound tells an unknown cluster from a missing shard. Shard 0 is the default, so the user may not have named it.
func (s Shard) notFound(ctx context.Context) error {
	name := s.cluster.Name
	if s.Number == 0 {
		if keys, err := s.cluster.Etcd.Get(ctx, etcdkeys.Cluster(name), clientv3.WithPrefix(), clientv3.WithCountOnly()); err == nil && keys.Count == 0 {
			return fmt.Errorf("cluster %s: %w in etcd; check its name", name, ErrNotFound)
		}
	}
	return fmt.Errorf("cluster %s has no shard %d: %w", name, s.Number, ErrNotFound)
}

// CheckOwner returns s3segments.ErrNotOwner if the shard's objects belong to another etcd.
func (s Shard) CheckOwner(ctx context.Context) error {
	return ownership.Shard{Etcd: s.Fence, Objects: s.Log.Segments}.Check(ctx)
}
