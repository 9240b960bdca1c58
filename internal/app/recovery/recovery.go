// Package recovery begins a shard in an etcd that does not know it, with data. It
// brings one back whose etcd is lost for good: object storage says how far the log
// reaches, and the new etcd is told to go on there. It does the same where etcd was put
// back to an earlier state and knows only a part of the log, or another one. And it
// seeds a new one from RDB files.
package recovery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/storage/ownership"
	"github.com/redoubtdb/redoubt/snapshot"
)

// ErrKnown: etcd knows the shard and has all of its log that object storage has, so
// there is nothing to recover.
var ErrKnown = errors.New("recovery: etcd knows the shard already")

// Options say how to recover.
type Options struct {
	// UpTo is the last entry to recover, 0 for all there is; see
	// snapshot.RecoverOptions.
	UpTo uint64
	// KeepEtcd goes on with the log that etcd has, where object storage has another one.
	// Otherwise that of object storage counts, which was there first.
	KeepEtcd bool
	// DryRun finds out what there is and changes nothing.
	DryRun bool
	// Progress is told how far it has come. May be nil.
	Progress func(snapshot.Progress)
}

// spare is how far above all epochs that were seen those of the new etcd begin. A
// cluster that still works with the old one may have reached higher ones, and what it
// stored under them last must not be taken for the newer.
const spare = 1_000_000_000

// Shard rebuilds a shard in an etcd that does not know it. It takes the shard's
// objects over first, so that a cluster that still works with them stops, and what
// that one has sealed by then is found. What object storage alone gives is loaded, to
// prove that it loads; objects past Options.UpTo are put aside; and
// the shard is initialized, with epochs that go on above every one seen. Nodes can be
// started then.
//
// Where etcd knows the shard and was put back to an earlier state, see goOn.
//
// Errors: ErrKnown, ErrInUse, etcdfence.ErrSharded, and those of snapshot.Repo.Recover.
func Shard(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard, shard int, o Options) (*snapshot.Recovered, error) {
	// Before anything is taken over.
	if err := repo.CheckKeys(ctx, shard); err != nil {
		return nil, fmt.Errorf("recover shard %d: %w", shard, err)
	}
	if err := refuseLostTopology(ctx, repo, fence, shard, o); err != nil {
		return nil, err
	}
	st, err := fence.State(ctx)
	switch {
	case err != nil:
		return nil, fmt.Errorf("recover shard %d: %w", shard, err)
	case st.Initialized:
		return goOn(ctx, repo, fence, shard, o)
	}
	if err := vacant(ctx, fence, shard, o); err != nil {
		return nil, err
	}
	if !o.DryRun {
		if err := takeOver(ctx, repo, fence, shard); err != nil {
			return nil, fmt.Errorf("recover shard %d: %w", shard, err)
		}
	}
	found, err := repo.Recover(ctx, shard, snapshot.RecoverOptions{UpTo: o.UpTo, Progress: o.Progress})
	if err != nil || o.DryRun {
		return found, err
	}
	if err := repo.PutAside(ctx, found, etcdfence.State{}, nil); err != nil {
		return nil, err
	}
	// Before the shard exists: a node must not load what is given up.
	if err := repo.Discard(ctx, found); err != nil {
		return nil, err
	}
	sealed := found.Sealed(time.Now())
	sealed.EpochBase += spare
	if err := fence.BeginLevel(ctx, found.Level); err != nil {
		return nil, fmt.Errorf("recover shard %d: %w", shard, err)
	}
	err = fence.Initialize(ctx, sealed)
	if errors.Is(err, etcdfence.ErrInitialized) {
		return nil, fmt.Errorf("%w: it was created concurrently: %w", ErrKnown, err)
	}
	if err != nil {
		return nil, fmt.Errorf("recover shard %d: %w", shard, err)
	}
	return found, nil
}

// takeOver makes the shard's objects this etcd's own, if there are any. An owner without
// data counts: nodes would not begin beside it.
func takeOver(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard, shard int) error {
	own := owner(repo, fence, shard, "redoubt recover")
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

func owner(repo *snapshot.Repo, fence *etcdfence.Shard, shard int, by string) ownership.Shard {
	return ownership.Shard{Etcd: fence, Objects: repo.ShardObjects(shard), By: by}
}
