package clusterlog

import (
	"context"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// Load rebuilds all of the shard's data as it was after an entry. It skips damaged snapshots, and starts again if
// a clean-up overtakes it. The caller closes the keyspace.
//
// Errors: those of snapshot.Repo.LoadTo.
func (s Shard) Load(ctx context.Context, upTo uint64) (*snapshot.Loaded, error) {
	return s.Snapshots.LoadTo(ctx, s.Source(), upTo)
}

// Filter fills an empty keyspace with what it wants of a snapshot and of the log after it. base is nil for the start
// of the log.
type Filter func(ks *keyspace.Keyspace, base *snapshot.Base) error

// LoadPart is Load for a caller that cannot hold all of the data. Each attempt calls filter with a new keyspace, and
// with a snapshot that ends no later than entry upTo.
func (s Shard) LoadPart(ctx context.Context, upTo uint64, limits keyspace.Config, filter Filter) (loaded *keyspace.Keyspace, err error) {
	limits.Databases, limits.Grows = 0, true
	err = s.reader().FromBase(ctx, upTo, func(base *snapshot.Base) error {
		ks := keyspace.New(limits)
		if err := filter(ks, base); err != nil {
			ks.Close()
			return err
		}
		loaded = ks
		return nil
	})
	return loaded, err
}

// LoadSlots is snapshot.Reader.LoadSlots.
func (s Shard) LoadSlots(ctx context.Context, upTo uint64, limits keyspace.Config, slots slot.Set) (*keyspace.Keyspace, wal.Position, error) {
	limits.Databases, limits.Grows = 0, true
	return s.reader().LoadSlots(ctx, upTo, limits, slots)
}

// ExplainGap returns snapshot.ErrOutOfReach, with the range that can be restored, if err comes from the clean-up of
// the log up to entry seq. It returns any other error as it is.
func (s Shard) ExplainGap(ctx context.Context, seq uint64, err error) error {
	return s.Snapshots.ExplainGap(ctx, s.Source(), seq, err)
}
