package provider

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/terraform-plugin-log/tflog"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

const drainPoll = time.Second

// errDrainStuck means that waiting will not empty an etcd cluster.
var errDrainStuck = errors.New("it cannot be drained")

// retireEtcd drains an etcd cluster and unregisters it once it is empty. The control plane may be
// unavailable for up to awayFor meanwhile.
func retireEtcd(ctx context.Context, c *client.Client, name string) error {
	if _, err := c.DrainEtcd(ctx, name, true); err != nil && !isGone(err) {
		return err
	}
	for answered := time.Now(); ; {
		removed, err := removeIfDrained(ctx, c, name)
		switch {
		case removed || isGone(err):
			return nil
		case err == nil:
			answered = time.Now()
		case errors.Is(err, errDrainStuck) || !unsure(err) || time.Since(answered) > awayFor:
			return err
		}
		if err := backoff.Sleep(ctx, drainPoll); err != nil {
			return fmt.Errorf("stopped waiting for its shards to leave: %w. It keeps draining, and the next apply waits again", err)
		}
	}
}

func removeIfDrained(ctx context.Context, c *client.Client, name string) (removed bool, err error) {
	// Clusters are listed first, so that one that is deleted in between does not appear unmanaged.
	clusters, err := c.Clusters.List(ctx)
	if err != nil {
		return false, err
	}
	managed := map[string]bool{}
	for i := range clusters {
		managed[clusters[i].Spec.Name] = true
	}
	e, err := c.EtcdCluster(ctx, name)
	if err != nil {
		return false, err
	}
	if len(e.Shards) > 0 {
		tflog.Info(ctx, "waiting for shards to leave an etcd cluster", map[string]any{"etcd": name, "shards": len(e.Shards)})
		return false, checkDrain(e, managed)
	}
	err = c.RemoveEtcd(ctx, name)
	if kind, _ := problemType(err); kind == wire.ProblemInUse {
		return false, nil
	}
	return err == nil, err
}

// checkDrain reports why the control plane will not move all shards off an etcd cluster.
func checkDrain(e *wire.EtcdCluster, managed map[string]bool) error {
	if !e.Draining {
		return fmt.Errorf("%w: the drain was canceled outside Terraform", errDrainStuck)
	}
	for _, s := range e.Shards {
		if !managed[s.Cluster] {
			return fmt.Errorf("%w: it holds shard %d of cluster %s, which the control plane does not manage. Replace that shard with `redoubt reshard`, then apply again",
				errDrainStuck, s.Shard, s.Cluster)
		}
	}
	return nil
}
