package doctor

import (
	"context"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/jobs/reshard"
)

// examineSharding checks a sharded cluster as a whole, whichever shards are selected. An error is etcd's.
func (e *examination) examineSharding(ctx context.Context) error {
	soon, cancel := briefly(ctx)
	status, _, err := e.target.Overview(soon)
	cancel()
	if err != nil || !status.Sharded() {
		return err
	}
	e.step("measuring the shards")
	ctx, cancel = context.WithTimeout(ctx, e.Sample+3*componentTimeout)
	defer cancel()
	if err := e.target.Measure(ctx, status, e.Sample); err != nil {
		return err
	}
	var job *reshard.Unfinished
	if status.Etcds.Err() == nil { // Inspect needs all shards
		job, err = reshard.Open(reshard.Config{Etcd: e.target.Etcd, Cluster: e.target.Name, Logger: e.target.Logger}).Inspect(ctx)
	} else {
		e.skip(condition.AreaShards, "balance, and any unfinished resharding", "Run doctor again when every etcd cluster is available.")
	}
	if err != nil {
		return err
	}
	e.found.Sharding = &health.Sharding{Status: status, Resharding: job, OneMachine: e.DevDir != ""}
	return nil
}
