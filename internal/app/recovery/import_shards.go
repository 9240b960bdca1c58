package recovery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/base/moment"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Fences opens the shards of one cluster.
type Fences func(shard int) *etcdfence.Shard

// ImportShards creates a sharded cluster of o.Shards shards with the data of o.
//
// It publishes one snapshot of all shards, then creates the topology, and then initializes each shard. Until the
// snapshot is published, the cluster is still new. From then on no node begins an empty shard, because object
// storage has data of it. If an earlier call was interrupted after that point, ImportShards finishes it instead.
//
// Errors: ErrKnown, s3segments.ErrNotOwner, and those of snapshot.Repo.Import.
func ImportShards(ctx context.Context, repo *snapshot.Repo, fences Fences, o snapshot.ImportOptions) (*snapshot.Imported, error) {
	in, err := interruptedImport(ctx, repo, fences)
	switch {
	case err != nil:
		return nil, err
	case in != nil && len(in.Manifest.Shards) != o.Shards:
		return nil, fmt.Errorf("an import into %[1]d shards was interrupted: finish it with --shards %[1]d, or name a new cluster", len(in.Manifest.Shards))
	case in != nil:
		return in, beginShards(ctx, repo, fences, in)
	}
	if t, err := fences(0).Topology(ctx); err != nil {
		return nil, err
	} else if t != nil {
		return nil, fmt.Errorf("%w: the cluster exists, with the shards %v", ErrKnown, t.Members())
	}
	if err := checkNew(ctx, fences, o.Shards); err != nil {
		return nil, err
	}
	for n := range o.Shards { // before anything is stored: the folders may be another cluster's
		if _, err := fences(0).PlaceShard(ctx, n, ""); err != nil {
			return nil, fmt.Errorf("import into shard %d: %w", n, err)
		}
		if _, err := owner(repo, fences(n), n, "redoubt snapshot import").Begin(ctx, repo, o.Alone); err != nil {
			return nil, fmt.Errorf("import into shard %d: %w", n, err)
		}
	}
	if in, err = repo.Import(ctx, o); err != nil {
		return nil, err
	}
	return in, beginShards(ctx, repo, fences, in)
}

// FinishImport finishes an ImportShards that was interrupted after it had published its snapshot. It returns nil if
// there is none.
func FinishImport(ctx context.Context, repo *snapshot.Repo, fences Fences) (*snapshot.Imported, error) {
	in, err := interruptedImport(ctx, repo, fences)
	if in == nil {
		return nil, err
	}
	return in, beginShards(ctx, repo, fences, in)
}

// interruptedImport returns this etcd's import if some of its shards have nothing but that snapshot, or else nil.
func interruptedImport(ctx context.Context, repo *snapshot.Repo, fences Fences) (*snapshot.Imported, error) {
	t, err := fences(0).Topology(ctx)
	if err != nil {
		return nil, err
	}
	if missing, err := uninitialized(ctx, fences, t.NextNumber()); err != nil || len(missing) == 0 {
		return nil, err
	}
	in, err := repo.ShardedImport(ctx)
	if in == nil {
		return nil, err
	}
	missing, err := uninitialized(ctx, fences, len(in.Manifest.Shards))
	if err != nil || len(missing) == 0 {
		return nil, err
	}
	for _, n := range missing {
		// With no claim, or with later data, it is a cluster whose etcd was lost.
		if began, err := claimedForImport(ctx, fences(n)); err != nil || !began {
			return nil, err
		}
		if left, err := repo.DataLeft(ctx, n); err != nil || left != "snapshot "+in.Manifest.Name {
			return nil, err
		}
		if err := owner(repo, fences(n), n, "").Check(ctx); err != nil {
			return nil, err
		}
	}
	in.Notes = append(in.Notes, fmt.Sprintf("this finished the interrupted import of %s, whose data was stored already; no source was read now", moment.Format(in.Manifest.CreatedAt)))
	return in, nil
}

// uninitialized lists the shards below a number that etcd does not know.
func uninitialized(ctx context.Context, fences Fences, shards int) (missing []int, err error) {
	for n := range shards {
		st, err := fences(n).State(ctx)
		if err != nil {
			return nil, fmt.Errorf("read shard %d: %w", n, err)
		}
		if !st.Initialized {
			missing = append(missing, n)
		}
	}
	return missing, nil
}

// checkNew returns ErrKnown if etcd knows one of the shards below a number.
func checkNew(ctx context.Context, fences Fences, shards int) error {
	missing, err := uninitialized(ctx, fences, shards)
	if err == nil && len(missing) < shards {
		err = fmt.Errorf("%w: the cluster has been used before", ErrKnown)
	}
	return err
}

// beginShards creates the topology and the shards for a published snapshot. It skips what exists.
func beginShards(ctx context.Context, repo *snapshot.Repo, fences Fences, in *snapshot.Imported) error {
	shards := len(in.Manifest.Shards)
	t, err := fences(0).Topology(ctx)
	if err == nil && t == nil {
		if err = checkNew(ctx, fences, shards); err == nil {
			t, err = fences(0).SeedTopology(ctx, shards)
		}
	}
	if errors.Is(err, ErrKnown) || errors.Is(err, etcdfence.ErrHasData) || err == nil && !startsWith(t, in.Manifest) {
		// A topology that fits was created by a second run, which needs the snapshot.
		if t, err = fences(0).Topology(ctx); err == nil && !startsWith(t, in.Manifest) {
			return errors.Join(fmt.Errorf("%w: the cluster was created during the import", ErrKnown), repo.Remove(ctx, in.Manifest.Name))
		}
	}
	for n := 0; n < shards && err == nil; n++ {
		err = beginShard(ctx, fences(n), n, in)
	}
	if err != nil && !errors.Is(err, ErrKnown) {
		return fmt.Errorf("the data is stored as snapshot %s, but not all shards were created; run the import again to finish it: %w", in.Manifest.Name, err)
	}
	return err
}

// startsWith reports whether the topology's shards begin with the slots that they have in a snapshot.
func startsWith(t *etcdfence.Topology, m *snapshot.Manifest) bool {
	for i := range m.Shards {
		if entry := t.Shard(m.Shards[i].Shard); entry == nil || entry.Initial.String() != m.Shards[i].Slots {
			return false
		}
	}
	return true
}

// beginShard initializes a shard, unless an earlier run has. Error: ErrKnown.
func beginShard(ctx context.Context, fence *etcdfence.Shard, n int, in *snapshot.Imported) error {
	if err := fence.BeginLevel(ctx, in.Level()); err != nil {
		return err
	}
	first := in.SealedOf(n, time.Now())
	if err := fence.Initialize(ctx, first); !errors.Is(err, etcdfence.ErrInitialized) {
		return err
	}
	st, err := fence.State(ctx)
	if err == nil && (st.Sealed.EpochBase < first.EpochBase || st.Sealed.Seq == first.Seq && st.Sealed.Position() != first.Position()) {
		err = fmt.Errorf("%w: shard %d was created with other data during the import", ErrKnown, n)
	}
	return err
}
