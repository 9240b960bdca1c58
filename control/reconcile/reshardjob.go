package reconcile

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
)

const (
	// maxReshardRetry bounds the wait after a refused or failed resharding.
	maxReshardRetry = 15 * time.Second
	// prepareTimeout bounds the creation of one empty shard, so that an outage becomes the cluster's reason.
	prepareTimeout = 30 * time.Second
)

var errNoSharding = errors.New("this control plane does not support cluster mode")

// startResharding carries out a StartJob of the kind Reshard.
func (d *Driver) startResharding(c *Cluster, a StartJob) {
	r := ReshardRequest{Cluster: c.Name, Shards: a.Shards, BytesPerSecond: max(0, d.cfg.Policy.ReshardRate)}
	r.Prepare = func(ctx context.Context, shard int) error {
		ctx, cancel := context.WithTimeoutCause(ctx, prepareTimeout, fmt.Errorf("timed out after %v", prepareTimeout))
		defer cancel()
		return d.snapshotter(c.encryption()).Initialize(ctx, c.Name, shard, nil, func(string) {})
	}
	d.jobs.startResharding(c.Name, a.Key, func(ctx context.Context, progress func(spec.ReshardingStatus)) error {
		r.Progress = progress
		err := d.cfg.Shards.(Sharding).Reshard(ctx, r) // observeShards has checked the type
		d.ended(ctx, c.Name, a, err)
		return err
	}, func() { d.queue.add(keyCluster + c.Name) })
}

// startResharding is start for a resharding. The nodes do its work, so it takes neither a slot nor the cluster's turn,
// and snapshots run alongside it. Its outcome is in etcd, so it is remembered only while it runs or has failed.
func (j *jobs) startResharding(cluster, key string, do func(context.Context, func(spec.ReshardingStatus)) error, changed func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	one := j.find(cluster, key)
	if one.Running {
		return
	}
	ctx, cancel := context.WithCancel(j.ctx)
	one.Running, one.cancel = true, cancel
	j.running.Go(func() {
		defer changed()
		defer cancel()
		err := do(ctx, func(at spec.ReshardingStatus) {
			j.mu.Lock()
			defer j.mu.Unlock()
			if at.SlotsTotal != one.Resharding.SlotsTotal || at.SlotsMoved > one.Resharding.SlotsMoved || at.BytesMoved > one.Resharding.BytesMoved {
				one.Err = "" // it has got past the last failure
			}
			one.Resharding = at
		})
		j.mu.Lock()
		defer j.mu.Unlock()
		if err == nil || ctx.Err() != nil {
			delete(j.all[cluster], key)
			return
		}
		one.Running, one.Tries = false, one.Tries+1
		one.fail(err, j.now(), maxReshardRetry)
	})
}

// stop interrupts a resharding job, or forgets one that has failed.
func (j *jobs) stop(cluster, key string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if one := j.all[cluster][key]; one != nil && one.Running {
		one.cancel()
	} else {
		delete(j.all[cluster], key)
	}
}
