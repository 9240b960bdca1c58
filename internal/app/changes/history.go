package changes

import (
	"bytes"
	"context"
	"time"

	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/wal"
)

// HistoryOptions say whose history is wanted.
type HistoryOptions struct {
	Key      []byte
	DBs      []int                  // none: all
	Since    time.Time              // zero: all that is kept
	Progress func(logread.Searched) // may be nil
}

// History calls fn for the changes of a key, the oldest first. Those of a whole database (FLUSHALL, FLUSHDB, SWAPDB)
// are among them whether the key was there or not: the log does not say.
func (s *Source) History(ctx context.Context, o HistoryOptions, fn func(*Change) error) (logread.Searched, error) {
	if err := (Options{DBs: o.DBs}).Check(); err != nil {
		return logread.Searched{}, err
	}
	if err := s.fence.RefuseSharded(ctx, "redoubt history"); err != nil {
		return logread.Searched{}, err
	}
	f := filter{dbs: o.DBs, match: func(key []byte) bool { return bytes.Equal(key, o.Key) }}
	return s.log.Search(ctx, o.Key, o.Since, o.Progress, func(e *wal.Entry, _ logread.Place) error {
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
