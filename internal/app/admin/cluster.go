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

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/storage/clusterlog"
	"github.com/redoubtdb/redoubt/internal/storage/ownership"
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
		err = fmt.Errorf("cluster %s has no shard %d: %w", s.cluster.Name, s.Number, ErrNotFound)
	}
	return st, err
}

// CheckOwner returns s3segments.ErrNotOwner if the shard's objects belong to another etcd.
func (s Shard) CheckOwner(ctx context.Context) error {
	return ownership.Shard{Etcd: s.Fence, Objects: s.Log.Segments}.Check(ctx)
}
