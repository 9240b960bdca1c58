package changes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/wal"
)

// A start that falls into the handover of a slot is tried again for longer than a handover may take.
const (
	startTries = 50
	startPause = 100 * time.Millisecond
)

// errHandover reports places in the logs at which a slot has no owner, or two. A stream from there could miss a key, or
// have its changes out of order.
var errHandover = errors.New("slots were changing owners")

// startOutsideHandover finds a start in a sharded cluster at which every slot has one owner.
func (s *Source) startOutsideHandover(ctx context.Context, o Options) (Position, error) {
	switch from := &o.From; {
	case from.time != nil:
		from.seq = 0
	case from.seq > 0:
		return Position{}, fmt.Errorf("%w: the cluster is sharded, and each shard numbers its own entries: start at now, a time or a position", ErrOptions)
	}
	for try := 1; ; try++ {
		v, err := s.startOfShards(ctx, o)
		switch {
		case !errors.Is(err, errHandover):
			p := v.position()
			p.Snapshot = o.Snapshot
			return p, err
		case o.From.time != nil:
			return Position{}, fmt.Errorf("cannot start at %s: %w then or just now, or a removed shard's log is gone. Choose a slightly different time", o.From, err)
		case try == startTries:
			return Position{}, fmt.Errorf("cannot start now: %w for more than %v. See `redoubt status`", err, startTries*startPause)
		}
		if err := backoff.Sleep(ctx, startPause); err != nil {
			return Position{}, err
		}
	}
}

// startOfShards returns where each shard's log is at the start. Error: errHandover.
func (s *Source) startOfShards(ctx context.Context, o Options) (vector, error) {
	l, err := s.cluster.Layout(ctx)
	if err != nil {
		return nil, err
	}
	v := vector{}
	for _, entry := range l.Shards() {
		var at wal.Position
		on, err := s.logOf(ctx, &entry)
		if err == nil {
			at, err = on.startOfShard(ctx, o, entry.State == etcdfence.Removed)
		}
		if errors.Is(err, etcdfence.ErrNotInitialized) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("shard %d: %w", entry.Number, err)
		}
		v[entry.Number] = Position{Entry: at}
	}
	if o.From.oldest {
		return v, nil
	}
	return v, s.checkOwners(ctx, l, v, o.Snapshot)
}

func (s shardLog) startOfShard(ctx context.Context, o Options, removed bool) (wal.Position, error) {
	seq, err := s.lastLeftOut(ctx, o)
	if removed && errors.Is(err, s3segments.ErrMissing) { // checkOwners tells whether it still had slots
		seq, err = s.lastGone(ctx, o.LoadsData())
	}
	switch {
	case errors.Is(err, s3segments.ErrMissing):
		return wal.Position{}, fmt.Errorf("%w: start at a later time; raise --log-retention on the nodes to keep more (%w)", ErrGone, err)
	case err != nil:
		return wal.Position{}, err
	case o.From.oldest && seq > 0:
		return wal.Position{}, fmt.Errorf("%w: a sharded cluster can be read from \"oldest\" only while its logs are complete: start at a time instead", ErrOptions)
	}
	return s.Log.Position(ctx, seq)
}

// mayLackRelease reports whether a source may have logged a release that published does not show. The target learns of
// it from the source's log, and their etcd clusters are not read at one instant, so both may claim the slots.
func mayLackRelease(l clusterlog.Layout, published etcdfence.Slots) bool {
	var all slot.Set
	for _, entry := range l.Shards() {
		owned := publishedSlots(&entry, published)
		if published[entry.Number].Has(migration.Ready) || !all.Intersect(owned).Empty() {
			return true
		}
		all = all.Union(owned)
	}
	return false
}

// checkOwners returns errHandover unless each slot has exactly one owner at v.
func (s *Source) checkOwners(ctx context.Context, l clusterlog.Layout, v vector, snapshot bool) error {
	published, err := s.cluster.Fence.Slots(ctx)
	if err != nil {
		return err
	}
	if snapshot && mayLackRelease(l, published) { // the snapshot would lack the released keys
		return errHandover
	}
	var all slot.Set
	for _, entry := range l.Shards() {
		owned := publishedSlots(&entry, published)
		if at, started := v[entry.Number]; started {
			on, err := s.logOf(ctx, &entry)
			if err == nil {
				owned, err = on.ownedAt(ctx, at.Entry, owned)
			}
			if err != nil {
				return fmt.Errorf("shard %d: %w", entry.Number, err)
			}
		}
		if !all.Intersect(owned).Empty() {
			return errHandover
		}
		all = all.Union(owned)
	}
	if all != slot.All() {
		return errHandover
	}
	return nil
}
