package reconcile

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/control/jobs"
	"github.com/redoubtdb/redoubt/control/spec"
)

const (
	// maxReshardRetry bounds the wait after a refused or failed resharding.
	maxReshardRetry = 15 * time.Second
	// prepareTimeout bounds the creation of one empty shard, so that an outage becomes the cluster's reason.
	prepareTimeout = 30 * time.Second
)

var errNoSharding = errors.New("this control plane does not support cluster mode")

// startResharding carries out a StartJob of the kind Reshard. The nodes do the work, so it is not queued, and snapshots
// run alongside it.
func (d *Driver) startResharding(c *Cluster, a StartJob) {
	r := ReshardRequest{Cluster: c.Name, Shards: a.Shards, BytesPerSecond: max(0, d.cfg.Policy.ReshardRate)}
	r.Prepare = func(ctx context.Context, shard int) error {
		ctx, cancel := context.WithTimeoutCause(ctx, prepareTimeout, fmt.Errorf("timed out after %v", prepareTimeout))
		defer cancel()
		return d.snapshotter(c.encryption()).Initialize(ctx, c.Name, shard, nil, func(string) {})
	}
	d.jobs.Start(jobs.Job{
		Cluster: c.Name, Name: a.Key, Resumable: true, MaxBackoff: maxReshardRetry, Advanced: reshardingAdvanced,
		Run: func(ctx context.Context, report func(any)) (any, error) {
			r.Progress = func(at spec.ReshardingStatus) { report(at) }
			err := d.cfg.Shards.(Sharding).Reshard(ctx, r) // observeShards has checked the type
			d.ended(ctx, c.Name, a, err)
			return nil, err
		},
		Ended: func() { d.queue.add(keyCluster + c.Name) },
	})
}

// reshardingAdvanced reports whether a resharding has a new plan or has moved more data.
func reshardingAdvanced(before, after any) bool {
	was, _ := before.(spec.ReshardingStatus)
	now, _ := after.(spec.ReshardingStatus)
	return now.SlotsTotal != was.SlotsTotal || now.SlotsMoved > was.SlotsMoved || now.BytesMoved > was.BytesMoved
}
