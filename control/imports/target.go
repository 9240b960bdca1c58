package imports

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/importer"
)

var errNotCreated = errors.New("the cluster could not be created")

func (a *attempt) target() importer.Server {
	return importer.Server{Cluster: &importer.Cluster{Fence: a.shard(a.asked.Cluster, 0).Cluster, Dial: a.dial}}
}

func (r *Runner) shard(cluster string, number int) *etcdfence.Shard {
	return etcdfence.Open(r.Etcd, cluster, number, etcdfence.Options{Logger: r.Logger})
}

// dial connects to a shard's primary. A control plane that was deposed does not get to fence its successor.
func (a *attempt) dial(ctx context.Context, shard int) (net.Conn, error) {
	nc, err := a.nodes.DialShard(ctx, a.shard(a.asked.Cluster, shard), "")
	if err != nil {
		return nil, err
	}
	if err := reconcile.Fence(a.Fence).Check(ctx, a.Etcd); err != nil {
		return nil, errors.Join(err, nc.Close())
	}
	return nc, nil
}

// reach says what keeps the cluster from taking an import, so that this is not held against the sources.
func (a *attempt) reach(ctx context.Context) error {
	c, err := a.Store.Clusters.Get(ctx, a.asked.Cluster)
	if err != nil {
		return err
	}
	status := spec.ClusterStatus{Status: spec.Creating}
	_ = json.Unmarshal(c.Status, &status) // there is none until the reconciler has looked
	switch status.Status {
	case spec.CreateFailed:
		return fmt.Errorf("%w: %s", errNotCreated, status.Reason)
	case spec.Creating:
		return errors.New("the cluster is still being created")
	}
	return a.target().Cluster.Reach(ctx)
}
