package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// RecoveryAdvice is what to do about the result of NeedRecovery.
const RecoveryAdvice = "Check --cluster, --etcd and --store. If they are correct, do not stop or restart any node, and run `redoubt recover --all`"

// NeedRecovery returns the shards whose etcd was lost or restored from a backup. It returns none if it cannot tell,
// because other checks report an outage.
func (c Cluster) NeedRecovery(ctx context.Context) []recovery.Finding {
	found, _ := recovery.Cluster{Cluster: c.Cluster, Repo: c.Snapshots}.Diagnose(ctx, nil)
	return slices.DeleteFunc(found, func(f recovery.Finding) bool { return f.Fault == recovery.Foreign })
}

// Status reads the state of the selected shards. If only object storage or an additional etcd fails, or a shard needs a
// recovery, it returns the rest along with the error: an outage is when operators need the status most.
func (c Cluster) Status(ctx context.Context, shards clusterlog.Selection) (*Status, error) {
	status, err := c.status(ctx, shards)
	leaderless := status != nil && status.Etcds.Err() == nil && slices.ContainsFunc(status.Shards, func(s ShardStatus) bool { return s.Leader == nil })
	if _, outage := c.Store.Outage(); outage || !leaderless && !errors.Is(err, ErrNotFound) {
		return status, err
	}
	var faults []string
	for _, f := range c.NeedRecovery(ctx) {
		faults = append(faults, f.String())
	}
	if faults != nil {
		err = errors.Join(err, fmt.Errorf("%s.\n%s", strings.Join(faults, "; "), RecoveryAdvice))
	}
	return status, err
}
