package recovery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Import begins a shard with the data of RDB files: they become its first snapshot,
// and the shard is initialized to go on behind it. Nodes can be started then.
//
// It handles one shard; see ImportShards.
//
// Errors: ErrKnown, etcdfence.ErrSharded, s3segments.ErrNotOwner, and those of snapshot.Repo.Import.
func Import(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard, o snapshot.ImportOptions) (*snapshot.Imported, error) {
	if err := fence.RefuseSharded(ctx, "redoubt snapshot import"); err != nil {
		return nil, err
	}
	st, err := fence.State(ctx)
	switch {
	case err != nil:
		return nil, fmt.Errorf("import into shard %d: %w", o.Shard, err)
	case st.Initialized:
		return nil, fmt.Errorf("%w: the log of shard %d ends at entry %d", ErrKnown, o.Shard, st.Tail)
	}
	// Before anything of it is stored: the folder may be another cluster's.
	if _, err := owner(repo, fence, o.Shard, "redoubt snapshot import").Begin(ctx, repo, false); err != nil {
		return nil, fmt.Errorf("import into shard %d: %w", o.Shard, err)
	}
	in, err := repo.Import(ctx, o)
	if err != nil {
		return nil, err
	}
	if err := fence.BeginLevel(ctx, in.Level()); err != nil {
		return nil, fmt.Errorf("import into shard %d: %w", o.Shard, err)
	}
	err = fence.Initialize(ctx, in.Sealed(time.Now()))
	if errors.Is(err, etcdfence.ErrInitialized) {
		// Somebody began another history meanwhile, to which the snapshot is a stranger.
		return nil, errors.Join(fmt.Errorf("%w: it was created concurrently: %w", ErrKnown, err), repo.Remove(ctx, in.Manifest.Name))
	}
	if err != nil {
		return nil, fmt.Errorf("import into shard %d: %w", o.Shard, err)
	}
	return in, nil
}
