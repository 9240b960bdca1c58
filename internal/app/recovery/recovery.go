// Package recovery begins a shard in an etcd that does not know it, with data. It
// brings one back whose etcd is lost for good: object storage says how far the log
// reaches, and the new etcd is told to go on there. It does the same where etcd was put
// back to an earlier state and knows only a part of the log, or another one. And it
// seeds a new one from RDB files.
//
// Cluster.Recover does this for all shards of a sharded cluster, and derives a lost topology from their logs.
//
// The topology decides only which shards take part: they then settle their slots themselves (package
// migration). The recovery loads all shards, writes the topology, and only then creates the shards. Owner
// records name each shard's etcd, so a log head in an unregistered etcd is not dropped unnoticed. If one
// shard shows that its etcd was restored from a backup, all members in that etcd get a new epoch base.
//
// The new epoch base is far above the highest epoch in any segment or snapshot, orphans included. So no epoch
// is used twice, even if the old cluster kept running for a while.
//
// # After etcd was restored from a backup
//
// The recovery waits until no node is registered. It gives the shard a new owner ID, because the etcd that
// the backup came from may still be running, and assigns the objects to histories by their running checksums
// (snapshot.Repo.Part). Whatever the shard does not continue from is copied under aside/, including entries
// that only etcd has, with a record of the recovery last. Then one transaction, which compares everything
// that was read, moves the sealed pointer and epoch_base (etcdfence.Shard.Rebuild). Only then are the
// originals deleted. If the command is run again after that transaction, it finds its record and resumes the
// deletions.
package recovery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/storage/level"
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
	// LostEtcds names additional etcd clusters that are not registered, and whose log heads are given up.
	LostEtcds []string
	// DryRun finds out what there is and changes nothing.
	DryRun bool
	// Progress is told how far it has come. May be nil.
	Progress func(snapshot.Progress)
}

// byRecovery names a recovery in the owner records that it writes.
const byRecovery = "redoubt recover"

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
// Where etcd knows the shard and was put back to an earlier state, see prepareOutdated.
//
// Errors: ErrKnown, ErrInUse, etcdfence.ErrSharded, and those of snapshot.Repo.Recover.
func Shard(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard, shard int, o Options) (*snapshot.Recovered, error) {
	// Before anything is taken over.
	if err := repo.CheckKeys(ctx, shard); err != nil {
		return nil, fmt.Errorf("recover shard %d: %w", shard, err)
	}
	t, err := fence.Topology(ctx)
	if err == nil && t == nil {
		err = refuseLostTopology(ctx, repo, fence)
	}
	if err != nil {
		return nil, err
	}
	st, err := fence.State(ctx)
	if err != nil {
		return nil, fmt.Errorf("recover shard %d: %w", shard, err)
	}
	prepare := prepareLost
	if st.Initialized {
		if err := checkOutdated(ctx, repo, fence, shard); err != nil {
			return nil, err
		}
		prepare = prepareOutdated
	}
	if err := vacant(ctx, fence, shard, o); err != nil {
		return nil, err
	}
	p, err := prepare(ctx, repo, fence, shard, o)
	if errors.Is(err, snapshot.ErrNoData) && t != nil && t.Has(shard) && !st.Initialized {
		p, err = prepareAt(ctx, repo, fence, shard, snapshot.Position{}, o)
	}
	switch {
	case err != nil:
		return nil, err
	case !lists(t, p.Ownership):
		return nil, errLostTopology
	case o.DryRun:
		return p.Recovered, nil
	case t != nil: // as in raiseBases
		asking, cancel := context.WithTimeout(ctx, etcdTimeout)
		defer cancel()
		peers, err := fence.Slots(asking)
		if err != nil {
			return nil, fmt.Errorf("recover shard %d: %w", shard, err)
		}
		for _, peer := range peers {
			p.EpochBase = max(p.EpochBase, peer.Seen[shard])
		}
	}
	return p.Recovered, p.commit(ctx)
}

// prepared is a shard whose objects are taken over and whose log's end is known. etcd does not continue from there yet.
type prepared struct {
	*snapshot.Recovered // its EpochBase may be raised before commit
	commit              func(context.Context) error
}

// prepareLost prepares a shard that etcd does not know.
func prepareLost(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard, shard int, o Options) (*prepared, error) {
	if !o.DryRun {
		if err := takeOver(ctx, repo, fence, shard); err != nil {
			return nil, fmt.Errorf("recover shard %d: %w", shard, err)
		}
	}
	found, err := repo.Recover(ctx, shard, snapshot.RecoverOptions{UpTo: o.UpTo, Progress: o.Progress})
	if err != nil {
		return nil, err
	}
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
	found := &snapshot.Recovered{Shard: shard, Position: end, EpochBase: max(end.Epoch, st.Sealed.EpochBase), Level: level.Slots}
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

func owner(repo *snapshot.Repo, fence *etcdfence.Shard, shard int, by string) ownership.Shard {
	return ownership.Shard{Etcd: fence, Objects: repo.ShardObjects(shard), By: by}
}
