package snapshot

import (
	"errors"
	"log/slog"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// Every reader of snapshots survives two things in the same way: a damaged or unreadable snapshot, and a concurrent clean-up.

// firstIntact calls read with each candidate until one is neither ErrDamaged nor unreadable, and then with nil for the start of the log.
// It logs and returns what was wrong with the others, in their order. It stops at a repair, because older ones give the rejected data.
func firstIntact(log *slog.Logger, found []candidate, read func(*candidate) error) (refused []error, err error) {
	for i := range found {
		c := &found[i]
		if err = c.manifest.standIn.err; err == nil {
			err = read(c)
		}
		if !c.isCause(err) || c.manifest.Supersedes {
			return refused, err
		}
		log.Error("unusable snapshot, trying the previous one", "snapshot", c.manifest.Name, "shard", c.shard.Shard, "err", err)
		refused = append(refused, err)
	}
	return refused, read(nil)
}

// isCause reports whether the snapshot itself has caused an error. An older one would not avoid an unreadable segment.
func (c candidate) isCause(err error) bool {
	e, ok := errors.AsType[*s3segments.UnreadableError](err)
	return errors.Is(err, ErrDamaged) || ok && (e.Key == c.shard.RDB.Key || e.Key == manifestKey(c.manifest.Name))
}

// unreadableAmong returns the places of the unreadable snapshots that firstIntact has refused. They still prove how far
// the log once went.
func unreadableAmong(found []candidate, refused []error) (claims []claim) {
	for i, err := range refused {
		if isUnreadable(err) {
			claims = append(claims, claim{wal.Position(found[i].shard.Position), "snapshot " + found[i].manifest.Name})
		}
	}
	return claims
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
