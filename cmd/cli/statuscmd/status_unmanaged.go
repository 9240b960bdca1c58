package statuscmd

import (
	"context"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// reportsWithin limits how long a node that hangs delays the status.
const reportsWithin = 3 * time.Second

// clusterHealth checks a cluster without the help of a server. failed says that its status came with an error.
func clusterHealth(ctx context.Context, cluster admin.Cluster, status *admin.Status, shards clusterlog.Selection, failed bool) *wire.Health {
	facts := health.Manager(ctx, cluster.Etcd, cluster.Name)
	c := facts.Cluster(cluster.Name)
	if failed && status.SnapshotsError == "" && status.Etcds.Err() == nil {
		c.ReadRecovery(ctx, cluster)
	}
	c.Selection, facts.Now = shards, time.Now()
	c.Err = readReports(ctx, c, cluster, status)
	h := health.Derive(facts)
	if state, _ := h.OfCluster(cluster.Name); state.Compare(h.State) > 0 {
		h.State = state // it is being created or deleted
	}
	return &h
}

func readReports(ctx context.Context, c *health.Cluster, cluster admin.Cluster, status *admin.Status) error {
	ctx, cancel := context.WithTimeout(ctx, reportsWithin)
	defer cancel()
	nodes, err := cluster.Nodes(ctx)
	if err != nil {
		return err
	}
	o := observer.New(cluster.Shard(0).Fence)
	defer o.Close()
	// ReadReports writes to the shards, also when it fails.
	live := *status
	live.Shards = slices.Clone(status.Shards)
	return c.ReadReports(ctx, cluster, o, &live, nodes)
}
