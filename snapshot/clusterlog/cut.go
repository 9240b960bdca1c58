package clusterlog

import (
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Cut is one moment of a cluster. Every slot has exactly one owner in it.
type Cut struct {
	Shards []snapshot.CutShard // those that own slots or have just released some, in ascending order
	Notes  []string            // for the user, if a clock has stepped back across the moment
}

// Locate finds the present moment, a time or given entries, and loads no keys. After a clock step it takes the last
// occurrence of a time, so that no acknowledged write is missing. progress may be nil.
//
// A standalone shard always owns all slots, so its log is not read for them, and an exact point is returned unchecked.
//
// Errors: those of snapshot.Repo.LocateCut.
func (c *Cluster) Locate(ctx context.Context, l Layout, q snapshot.CutQuery, progress func(snapshot.Progress)) (cut Cut, err error) {
	if !l.Sharded() {
		return c.Shard(l.standalone).locateAlone(ctx, q, progress)
	}
	cut.Shards, err = c.Snapshots.LocateCut(ctx, c.Logs(), q, progress)
	for i := range cut.Shards {
		if s := &cut.Shards[i]; s.Stepped {
			cut.Notes = append(cut.Notes, fmt.Sprintf("the timestamps of shard %d go backwards across that time. Its log is read up to entry %d so that no write is missing.", s.Shard, s.Seq))
		}
	}
	return cut, err
}

func (s Shard) locateAlone(ctx context.Context, q snapshot.CutQuery, progress func(snapshot.Progress)) (cut Cut, _ error) {
	only := snapshot.CutShard{Slots: slot.All(), Ownership: migration.Initial(s.Number, slot.All())}
	for _, at := range q.Exact {
		if only.CutPoint = at; at.Shard != s.Number {
			return cut, fmt.Errorf("%w: the cluster has never had shard %d", snapshot.ErrOutOfReach, at.Shard)
		}
	}
	if len(q.Exact) == 0 {
		seq, note, err := s.Snapshots.Locate(ctx, s.Source(), q.At, 0, progress)
		if err != nil {
			return cut, err
		}
		only.CutPoint = snapshot.CutPoint{Shard: s.Number, Seq: seq}
		if limit, has := q.Limits[s.Number]; has && seq > limit.Seq {
			only.CutPoint = limit
		}
		if only.Stepped = note != ""; only.Stepped {
			cut.Notes = []string{note}
		}
	}
	cut.Shards = []snapshot.CutShard{only}
	return cut, nil
}

// CheckEntry verifies that etcd and object storage hold one history, and that it has reached an entry.
// Errors: snapshot.ErrOutOfReach, *snapshot.HistoryError.
func (s Shard) CheckEntry(ctx context.Context, seq uint64) error {
	_, _, err := s.Snapshots.Locate(ctx, s.Source(), time.Time{}, seq, nil)
	return err
}

// Since returns the entry after which the log has every write from time t on. After a clock step, that is the first
// occurrence of t. progress counts segments, and may be nil. Error: s3segments.ErrMissing.
func (s Shard) Since(ctx context.Context, t time.Time, progress func(done, total int)) (uint64, error) {
	return s.reader().Since(ctx, t, progress)
}

// Reach returns the oldest moment from which on the cluster can be restored, or nil if there is none yet. Shards number
// their own entries, so that of a sharded cluster has only a time. It needs no key. See Heads for etcdTimeout.
func (c *Cluster) Reach(ctx context.Context, l Layout, etcdTimeout time.Duration) (*snapshot.Reach, error) {
	head := c.Heads(etcdTimeout)
	if !l.Sharded() {
		return c.Snapshots.Reach(ctx, l.standalone, head(l.standalone))
	}
	from, err := c.Snapshots.ClusterReach(ctx, l.topology, head)
	if from.IsZero() {
		return nil, err
	}
	return &snapshot.Reach{Time: from}, nil
}

// RestorableFrom returns the time of Reach in UTC, or zero.
func (c *Cluster) RestorableFrom(ctx context.Context, l Layout, etcdTimeout time.Duration) (time.Time, error) {
	reach, err := c.Reach(ctx, l, etcdTimeout)
	if reach == nil {
		return time.Time{}, err
	}
	return reach.Time.UTC(), nil
}
