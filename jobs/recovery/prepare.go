package recovery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal/level"
)

// byRecovery names a recovery in the owner records that it writes.
const byRecovery = "redoubt recover"

// spare is how far above all epochs that were seen those of the new etcd begin. A
// cluster that still works with the old one may have reached higher ones, and what it
// stored under them last must not be taken for the newer.
const spare = 1_000_000_000

// prepared is a shard whose objects are taken over and whose log's end is known. etcd does not continue from there yet.
type prepared struct {
	*snapshot.Recovered // its EpochBase may be raised before commit
	commit              func(context.Context) error
}

// prepareLost prepares a shard that etcd does not know.
func prepareLost(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard, shard int, o Options) (*prepared, error) {
	if !o.DryRun {
		err := takeOver(ctx, repo, fence, shard)
		if err == nil && o.fenced != nil {
			err = o.fenced(ctx, shard)
		}
		if err != nil {
			return nil, fmt.Errorf("recover shard %d: %w", shard, err)
		}
	}
	found, err := repo.Recover(ctx, shard, snapshot.RecoverOptions{UpTo: o.UpTo, Progress: o.Progress})
	if err != nil {
		return nil, err
	}
	found.Level = max(found.Level, o.level)
	if !o.DryRun {
		if err := repo.PutAside(ctx, found, etcdfence.State{}, nil); err != nil {
			return nil, err
		}
		// Before the shard exists: a node must not load what is given up.
		if err := repo.Discard(ctx, found); err != nil {
			return nil, err
		}
	}
	return &prepared{found, func(ctx context.Context) error { return initialize(ctx, fence, found) }}, nil
}

// prepareAt prepares a shard of a sharded cluster that has no log in object storage, because it has sealed nothing or
// was removed and cleaned up.
func prepareAt(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard, shard int, end snapshot.Position, o Options) (*prepared, error) {
	st, err := fence.State(ctx)
	if err == nil && !o.DryRun {
		err = takeOver(ctx, repo, fence, shard)
	}
	if err != nil {
		return nil, err
	}
	found := &snapshot.Recovered{Shard: shard, Position: end, EpochBase: max(end.Epoch, st.Sealed.EpochBase), Level: max(level.Slots, o.level)}
	return &prepared{found, func(ctx context.Context) error {
		if !st.Initialized {
			return initialize(ctx, fence, found)
		}
		return fence.Rebuild(ctx, st, found.Sealed(time.Now()))
	}}, nil
}

// initialize creates a recovered shard in etcd.
func initialize(ctx context.Context, fence *etcdfence.Shard, found *snapshot.Recovered) error {
	sealed := found.Sealed(time.Now())
	sealed.EpochBase += spare
	err := fence.BeginLevel(ctx, found.Level)
	if err == nil {
		err = fence.Initialize(ctx, sealed)
	}
	if errors.Is(err, etcdfence.ErrInitialized) {
		return fmt.Errorf("%w: it was created concurrently: %w", ErrKnown, err)
	}
	if err != nil {
		return fmt.Errorf("recover shard %d: %w", found.Shard, err)
	}
	return nil
}

// takeOver makes the shard's objects this etcd's own, if there are any. An owner without
// data counts: nodes would not begin beside it.
func takeOver(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard, shard int) error {
	own := owner(repo, fence, shard, byRecovery)
	had, err := own.Objects.Owner(ctx)
	if err != nil {
		return err
	}
	left, err := repo.DataLeft(ctx, shard)
	if err != nil || left == "" && had == nil {
		return err
	}
	_, err = own.TakeOver(ctx)
	return err
}
