package restore

import (
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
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

// includes reports whether a unit comes before a point.
func includes(p Point, seq uint64, unit int) bool {
	return seq <= p.Seq || seq == p.Seq+1 && unit < p.Units
}

// changesDefinitions reports whether an effect changes search indexes, their aliases or function libraries.
func changesDefinitions(f wal.Effect) bool {
	return command.IsIndexEffect(f.Args) || command.IsIndexBuildEffect(f.Args) || command.EqualFold(f.Args[0], "FUNCTION")
}

// loadDefinitions rebuilds the index definitions and function libraries at a point, without keys. The caller closes them.
func (l shardLog) loadDefinitions(ctx context.Context, at Point, progress Progress) (*keyspace.Keyspace, error) {
	last := at.Seq + uint64(min(at.Units, 1))
	return l.LoadPart(ctx, at.Seq, keyspace.Config{}, func(ks *keyspace.Keyspace, base *snapshot.Base) error {
		var from wal.Position
		if base != nil {
			from = base.Position()
			err := base.Select(ctx, ks, func(int, []byte) bool { return false }, func(p snapshot.Progress) {
				progress("scanning the snapshot", p.Bytes, p.TotalBytes)
			})
			if err != nil {
				return err
			}
		}
		replayer := command.NewReplayer(command.NewTable(command.LibraryEffects()), ks, nil)
		end, err := l.Log.Read(ctx, from, last, func(e *wal.Entry, _ logread.Place) error {
			progress("reading index definitions", int64(e.Seq-from.Seq), int64(last-from.Seq))
			return logslice.Effects(e, func(unit int, f wal.Effect) error {
				if !includes(at, e.Seq, unit) || !changesDefinitions(f) {
					return nil
				}
				return replayer.Apply([]wal.Effect{f})
			})
		})
		if err == nil && end.Seq != last {
			err = logslice.ErrOtherLog
		}
		return err
	})
}

// ofShard names the shard in an error, if the cluster is sharded.
func ofShard(sharded bool, shard int, err error) error {
	if err == nil || !sharded {
		return err
	}
	return fmt.Errorf("shard %d: %w", shard, err)
}
