package changes

import (
	"bytes"
	"context"
	"time"

	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/wal"
)

// HistoryOptions say whose history is wanted.
type HistoryOptions struct {
	Key      []byte
	DBs      []int                  // none: all
	Since    time.Time              // zero: all that is kept
	Progress func(logread.Searched) // may be nil
	// Truncated is told, in a sharded cluster, the Searched.Oldest of each shard that has one. May be nil.
	Truncated func(shard int, oldest uint64)
}

// History calls fn for the changes of a key, the oldest first. Those of a whole database (FLUSHALL, FLUSHDB, SWAPDB)
// are among them whether the key was there or not: the log does not say. In a sharded cluster they come from
// each shard that has owned the key's slot, in the order of ownership.
func (s *Source) History(ctx context.Context, o HistoryOptions, fn func(*Change) error) (logread.Searched, error) {
	if err := (Options{DBs: o.DBs}).Check(); err != nil {
		return logread.Searched{}, err
	}
	switch l, err := s.layout(ctx); {
	case err != nil:
		return logread.Searched{}, err
	case l.Sharded():
		return s.shardedHistory(ctx, o, fn)
	}
	return shardLog{s.cluster.Shard(s.shard)}.search(ctx, o, fn)
}

// search is History in the log of one shard.
func (s shardLog) search(ctx context.Context, o HistoryOptions, fn func(*Change) error) (logread.Searched, error) {
	f := filter{dbs: o.DBs, match: func(key []byte) bool { return bytes.Equal(key, o.Key) }, whole: true}
	return s.Log.Search(ctx, o.Key, o.Since, o.Progress, func(e *wal.Entry, _ logread.Place) error {
		return eachUnit(e, func(u unit) error {
			c, err := f.change(u, nil)
			if err != nil || len(c.Effects) == 0 {
				return err
			}
			found := c // only what is found goes to the heap
			return fn(&found)
		})
	})
}
