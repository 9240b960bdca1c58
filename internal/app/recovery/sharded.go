package recovery

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot"
)

// refuseLostTopology refuses a shard of a sharded cluster if etcd does not list the cluster's shards. A
// recovered shard serves nothing until it has compared its slots with all of them.
func refuseLostTopology(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard, shard int, o Options) error {
	if t, err := fence.Topology(ctx); t != nil || err != nil {
		return err
	}
	sharded, err := wasSharded(ctx, repo, shard, o)
	if err != nil {
		return fmt.Errorf("recover shard %d: %w", shard, err)
	}
	if sharded {
		if err := refuseInterruptedImport(ctx, repo, fence); err != nil {
			return err
		}
		return fmt.Errorf("%w, and redoubt recover does not support sharded clusters whose list of shards was lost with etcd.\n"+
			"Restore etcd from a backup that was made after the last resharding, then recover each shard with --shard", etcdfence.ErrSharded)
	}
	return nil
}

// refuseInterruptedImport says what to do if this etcd has stored an import, and not yet created the topology.
func refuseInterruptedImport(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard) error {
	if claim, err := fence.Claim(ctx); err != nil || claim.Value == "" {
		return err
	}
	in, err := repo.ShardedImport(ctx)
	if in == nil {
		return err
	}
	return fmt.Errorf("%w, and its import was interrupted: run `redoubt snapshot import --shards %d` again to finish it", etcdfence.ErrSharded, len(in.Manifest.Shards))
}

// wasSharded looks for a shard's ownership in manifests, and in its log if there are signs of several shards.
func wasSharded(ctx context.Context, repo *snapshot.Repo, shard int, o Options) (bool, error) {
	all, err := repo.List(ctx)
	if err != nil {
		return false, err
	}
	several := shard != 0
	for _, s := range all {
		if s.Err != nil {
			continue
		}
		for _, part := range s.Manifest.Shards {
			if part.Sharded {
				return true, nil
			}
			several = several || part.Shard != 0
		}
	}
	if !several {
		if second, err := repo.ShardObjects(1).Owner(ctx); second == nil {
			return false, err
		}
	}
	found, err := repo.Recover(ctx, shard, snapshot.RecoverOptions{UpTo: o.UpTo, Progress: o.Progress})
	if errors.Is(err, context.Canceled) {
		return false, err
	}
	return err == nil && found.Sharded, nil // the recovery itself reports what does not load
}
