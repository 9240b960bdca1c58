package recovery

import (
	"context"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
)

// ErrStandby refuses to create writable shards for a log that another region writes.
var ErrStandby = errors.New("the cluster is a standby in this region: if its etcd was lost, rebuild it with `redoubt standby create`, " +
	"or make it the primary with `redoubt promote`")

// CheckRegion returns ErrStandby unless this region may write the cluster's log.
func (c Cluster) CheckRegion(ctx context.Context) error {
	record, err := pairstore.Latest(ctx, c.Store)
	if !record.OwnsLog() {
		return ErrStandby
	}
	return err
}

// settleRegion makes sure that the log stays with this region. It cancels an undecided switchover, and removes what the
// other region's mirror has stored after a promotion. Error: ErrStandby.
func (r *run) settleRegion(ctx context.Context) error {
	records := pairstore.Open(r.Store)
	for {
		record, err := records.Latest(ctx)
		switch {
		case record == nil:
			return err
		case !record.OwnsLog():
			return ErrStandby
		case r.o.DryRun && (!r.o.rehearsal || record.In(pairing.Requested, pairing.Switching)):
			return nil
		case !record.In(pairing.Requested, pairing.Switching):
			r.pair, r.minEpochBase = record, record.MinEpochBase()
			return r.closeMirror(ctx, record)
		}
		cancelled, err := pairing.Cancel(record, time.Now())
		if err == nil {
			err = records.Append(ctx, cancelled)
		}
		if err != nil && !errors.Is(err, s3segments.ErrExists) {
			return err
		}
	}
}

// publishRegion restores etcd's copy of the region's role. Without it, a finalization or a resharding would take the
// cluster for unpaired until its mirror runs again.
func (r *run) publishRegion(ctx context.Context) error {
	if r.pair == nil {
		return nil
	}
	return pairstore.Publish(ctx, r.Etcd, r.Name, r.pair)
}

func (r *run) closeMirror(ctx context.Context, record *pairing.Record) (err error) {
	if record.In(pairing.TakingOver) {
		err = mirror.Fence(ctx, r.Store, record.Generation)
	}
	for _, at := range record.Points {
		if record.Forced && err == nil {
			err = mirror.Sweep(ctx, r.Store, at.Shard, at.Seq, record.EpochBase)
		}
	}
	return err
}
