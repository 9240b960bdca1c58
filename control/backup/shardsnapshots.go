package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spread"
	"github.com/redoubtdb/redoubt/snapshot"
)

// shardsAtOnce is how many of a cluster's shards use or wait for a machine. Other clusters' snapshots queue after them.
const shardsAtOnce = 4

var _ reconcile.GuardedSnapshotter = (*Worker)(nil)

// Guarded implements reconcile.GuardedSnapshotter.
func (w *Worker) Guarded(mayCleanUp func(context.Context) bool) reconcile.ShardedSnapshotter {
	one := *w
	one.mayCleanUp = mayCleanUp
	return &one
}

// snapshotShards takes a system snapshot of each shard on any machine, and cleans up after it on this one.
func (w *Worker) snapshotShards(ctx context.Context, cluster string, shards []int, distances map[int]snapshot.Distance, progress func(string)) error {
	var running errgroup.Group
	if running.SetLimit(shardsAtOnce); w.cfg.Pool == nil {
		running.SetLimit(1)
	}
	var cleaning sync.Mutex // the shards share one record of their deletions
	began, errs := time.Now(), make([]error, len(shards))
	one := func(shard int) error {
		progress(fmt.Sprintf("creating a snapshot of shard %d", shard))
		run := w.anywhere(spread.Task{Part: strconv.Itoa(shard), Needs: needsOf(distances[shard])})
		if _, err := run(ctx, cluster, w.automaticArgs(shard, noCleanUp)...); err != nil {
			return fmt.Errorf("shard %d: %w", shard, err)
		}
		cleaning.Lock()
		defer cleaning.Unlock()
		if w.mayCleanUp != nil && !w.mayCleanUp(ctx) {
			return nil
		}
		return w.automatic(ctx, cluster, shard, noCreate)
	}
	for i, shard := range shards {
		running.Go(func() error {
			if time.Since(began) <= maintainFor && ctx.Err() == nil {
				errs[i] = one(shard)
			}
			return nil
		})
	}
	_ = running.Wait() // the errors are in errs
	return errors.Join(errs...)
}

// Flags of `redoubt snapshot automatic`.
const (
	noCreate  = "--no-create"
	noCleanUp = "--no-clean-up"
)

func (w *Worker) automaticArgs(shard int, flags ...string) []string {
	return w.withKeys(slices.Concat([]string{"snapshot", "automatic"}, flags, []string{"--shard", strconv.Itoa(shard), "--min-log", "0"})...)
}

// automatic runs `redoubt snapshot automatic` on this machine, as a node without a control plane does.
func (w *Worker) automatic(ctx context.Context, cluster string, shard int, flags ...string) error {
	keep, err := w.retention(ctx, cluster)
	if err != nil {
		return err
	}
	return w.deletingLog(ctx, cluster, func() error {
		if _, err := w.child(ctx, cluster, append(w.automaticArgs(shard, flags...), keepArgs(keep)...)...); err != nil {
			return fmt.Errorf("shard %d: %w", shard, err)
		}
		return nil
	})
}
