package restore

import (
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/app/restore/past"
	"github.com/redoubtdb/redoubt/internal/storage/clusterlog"
	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/internal/storage/logslice"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// shardLog is the history of one shard, with the searches of this package.
type shardLog struct{ clusterlog.Shard }

func (r *Restorer) log(shard int) shardLog { return shardLog{r.cluster.Shard(shard)} }

// logEnd is a log with the last entry that counts.
type logEnd struct {
	shardLog
	last uint64
}

// endOf returns when the state after an entry ended, which is the time of the next one. It is zero for the last entry.
func (l shardLog) endOf(ctx context.Context, seq, last uint64) (end time.Time, _ error) {
	if seq >= last {
		return end, nil
	}
	err := l.Log.Backward(ctx, seq+1, seq+1, func(e *wal.Entry, _ logread.Place) error {
		end = time.UnixMilli(e.Time).UTC()
		return nil
	})
	return end, l.ExplainGap(ctx, seq, err)
}

// load rebuilds the wanted keys of a shard in a cut, as past.Source.Load does.
func (r *Restorer) load(ctx context.Context, at *snapshot.CutShard, wanted *logslice.Set, progress Progress) (*keyspace.Keyspace, error) {
	return r.loadWith(ctx, at, progress, func(s past.Source, at past.Point) (*keyspace.Keyspace, error) { return s.Load(ctx, at, wanted) })
}

func (r *Restorer) loadWith(ctx context.Context, at *snapshot.CutShard, progress Progress, load func(past.Source, past.Point) (*keyspace.Keyspace, error)) (*keyspace.Keyspace, error) {
	log, err := r.cluster.PastShard(ctx, at.Shard)
	if err != nil {
		return nil, err
	}
	source := past.Source{Shard: log, Kept: at.Ownership.Kept(), Progress: progress}
	ks, err := load(source, past.Point{Seq: at.Seq, Units: at.Units})
	return ks, log.ExplainGap(ctx, at.Seq, err)
}

// ofShard names the shard in an error, if the cluster is sharded.
func ofShard(sharded bool, shard int, err error) error {
	if err == nil || !sharded {
		return err
	}
	return fmt.Errorf("shard %d: %w", shard, err)
}
