package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// errLostTopology refuses to recover one shard alone. It would compare its slots with too few others.
var errLostTopology = fmt.Errorf("%w, and etcd does not list all its shards", etcdfence.ErrSharded)

// lists reports whether a topology has every shard that a state names. Both may be nil.
func lists(t *etcdfence.Topology, st *migration.State) bool {
	return st == nil || t != nil && !slices.ContainsFunc(st.Map().Claims(), func(c slot.Claim) bool { return t.Shard(c.Shard) == nil })
}

// refuseLostTopology fails if object storage shows that a cluster without a topology is sharded.
func refuseLostTopology(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard) error {
	if sharded, err := wasSharded(ctx, repo); err != nil || !sharded {
		return err
	}
	return cmp.Or(refuseInterruptedImport(ctx, repo, fence), errLostTopology)
}

// refuseInterruptedImport says what to do if this etcd has stored an import, and not yet created the topology.
func refuseInterruptedImport(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard) error {
	if began, err := claimedForImport(ctx, fence); err != nil || !began {
		return err
	}
	in, err := repo.ShardedImport(ctx)
	if in == nil {
		return err
	}
	return fmt.Errorf("%w, and its import was interrupted: run `redoubt snapshot import --shards %d` again to finish it", etcdfence.ErrSharded, len(in.Manifest.Shards))
}

// claimedForImport reports whether etcd has claimed a shard's objects other than in a recovery.
func claimedForImport(ctx context.Context, fence *etcdfence.Shard) (bool, error) {
	claim, err := fence.Claim(ctx)
	if err != nil || claim.Value == "" {
		return false, err
	}
	o, err := s3segments.DecodeOwner([]byte(claim.Value))
	return err == nil && !strings.HasPrefix(o.By, byRecovery), err
}

// wasSharded looks for ownership in manifests, and in the logs if there are several. Those may also be independent databases.
func wasSharded(ctx context.Context, repo *snapshot.Repo) (bool, error) {
	all, err := snapshot.RequireReadable(repo.List(ctx))
	if err != nil {
		return false, err
	}
	if slices.ContainsFunc(all, func(s snapshot.Summary) bool { return s.Err == nil && s.Manifest.Shards[0].Sharded }) {
		return true, nil
	}
	shards, err := repo.StoredShards(ctx)
	if len(shards) < 2 || err != nil {
		return false, err
	}
	for _, n := range shards {
		if o, err := repo.ShardObjects(n).Owner(ctx); err != nil || o != nil && o.EtcdName != "" {
			return true, err // its ownership may be in a log head that has survived
		}
		if repo.CheckKeys(ctx, n) != nil {
			continue // the shards of one cluster share their master key
		}
		if st, err := repo.Ownership(ctx, n, nil); st != nil {
			return true, nil
		} else if errors.Is(err, s3segments.ErrUnreadable) || err != nil && !s3segments.MissingOrDamaged(err) && !errors.Is(err, s3segments.ErrMissing) {
			return false, err
		}
	}
	return false, nil
}
