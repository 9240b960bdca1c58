// Package admin runs operator tasks against a cluster's etcd and object storage: it reads
// the status, runs a planned failover and verifies the log.
//
// The caller supplies open clients and keeps ownership of them. Results are plain values whose
// JSON form is what `redoubt --json` prints, so their field names are stable. Nothing here reads
// flags or the environment, prints, or leaves a goroutine running. Only Failover and Measure write.
package admin

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/keyring"
	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/internal/storage/ownership"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Cluster holds the clients for one cluster.
type Cluster struct {
	Name   string
	Etcd   *clientv3.Client
	Store  *s3segments.Store // may be nil for tasks that use only etcd, such as Failover
	Keys   *keyring.Keys     // without a master key, only the checksums of an encrypted log are verified
	Logger *slog.Logger      // nil logs nothing

	etcds    Etcds // see Survey
	surveyed bool
}

func (c Cluster) logger() *slog.Logger { return cmp.Or(c.Logger, slog.New(slog.DiscardHandler)) }

func (c Cluster) fence() *etcdfence.Cluster {
	var unavailable []string
	for _, e := range c.etcds {
		if e.Error != "" {
			unavailable = append(unavailable, e.Name)
		}
	}
	return etcdfence.OpenCluster(c.Etcd, c.Name, etcdfence.Options{Logger: c.logger()}).Without(unavailable...)
}

// Nodes lists the registered nodes of all shards.
func (c Cluster) Nodes(ctx context.Context) ([]etcdfence.NodeInfo, error) {
	return c.fence().Nodes(ctx)
}

// Snapshots opens the cluster's snapshots for reading. The result does not check ownership,
// so it must not be used to publish.
func (c Cluster) Snapshots() *snapshot.Repo {
	return snapshot.Open(c.Store, c.Name, snapshot.Options{Logger: c.logger(), Keys: c.Keys})
}

// Shard returns a handle for one shard; it does no I/O.
func (c Cluster) Shard(number int) Shard { return Shard{c, number} }

// Shard is one shard of a Cluster.
type Shard struct {
	cluster Cluster
	number  int
}

// Fence opens the shard in etcd.
func (s Shard) Fence() *etcdfence.Shard {
	o := etcdfence.Options{Logger: s.cluster.logger()}
	if s.cluster.Store != nil {
		o.Spill = s.Segments()
	}
	return etcdfence.Open(s.cluster.Etcd, s.cluster.Name, s.number, o)
}

// Segments opens the shard in object storage.
func (s Shard) Segments() *s3segments.Shard { return s3segments.NewShard(s.cluster.Store, s.number) }

// Log opens the shard's log. It returns entries as they are stored, without decrypting them.
func (s Shard) Log() *logread.Log {
	return &logread.Log{Segments: s.Segments(), Head: s.Fence(), Logger: s.cluster.logger()}
}

// State reads the shard from etcd. It returns ErrNotFound if the shard was never initialized.
func (s Shard) State(ctx context.Context) (etcdfence.State, error) {
	st, err := s.Fence().State(ctx)
	if err == nil && !st.Initialized {
		err = fmt.Errorf("cluster %s has no shard %d: %w", s.cluster.Name, s.number, ErrNotFound)
	}
	return st, err
}

// CheckOwner returns s3segments.ErrNotOwner if the shard's objects belong to another etcd.
func (s Shard) CheckOwner(ctx context.Context) error {
	return ownership.Shard{Etcd: s.Fence(), Objects: s.Segments()}.Check(ctx)
}

// Selection chooses shards. The zero value selects all shards that have nodes, or shard 0 if none has.
type Selection struct {
	Shard int  // selected if no shard has nodes
	Only  bool // select Shard alone
}

// Of returns the selected shards in ascending order.
func (s Selection) Of(nodes []etcdfence.NodeInfo) []int {
	if s.Only || len(nodes) == 0 {
		return []int{s.Shard}
	}
	var shards []int
	for _, n := range nodes {
		shards = append(shards, n.Shard)
	}
	slices.Sort(shards)
	return slices.Compact(shards)
}
