package snapshot

import (
	"errors"
	"log/slog"

	"github.com/redoubtdb/redoubt/s3segments"
)

// Every reader of snapshots survives two things in the same way: a damaged snapshot, and a concurrent clean-up.

// firstIntact calls read with each candidate until one is not ErrDamaged, and then with nil for the start of the log.
// It logs and returns what was wrong with the damaged ones. It stops at a repair, because older ones give the rejected data.
func firstIntact(log *slog.Logger, found []candidate, read func(*candidate) error) (refused []error, err error) {
	for i := range found {
		c := &found[i]
		if err = read(c); !errors.Is(err, ErrDamaged) || c.manifest.Supersedes {
			return refused, err
		}
		log.Error("unusable snapshot, trying the previous one", "snapshot", c.manifest.Name, "shard", c.shard.Shard, "err", err)
		refused = append(refused, err)
	}
	return refused, read(nil)
}

// readTries bounds the attempts of retryAfterCleanUp.
const readTries = 3

// retryAfterCleanUp calls read again if a clean-up may have deleted what it was reading.
func retryAfterCleanUp[T any](log *slog.Logger, shard int, read func() (T, error)) (T, error) {
	for try := 1; ; try++ {
		result, err := read()
		if try == readTries || !cleanedUp(err) {
			return result, err
		}
		log.Info("an object was deleted while it was being read, retrying", "shard", shard, "err", err)
	}
}

// cleanedUp reports whether a concurrent clean-up may have caused an error.
func cleanedUp(err error) bool {
	return errors.Is(err, s3segments.ErrMissing) || errors.Is(err, s3segments.ErrNotFound)
}

// quiet is the logger of the readers that only plan a load. The load itself reports what is wrong.
var quiet = slog.New(slog.DiscardHandler)
