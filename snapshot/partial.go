package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// What a reader needs that wants some keys of an earlier state, and replays the log by itself.

// Locate finds the last entry that a moment takes in, as CreateOptions.At does, or checks that the log has the
// entry seq. note is not empty if a clock went back over the moment. progress may be nil.
//
// Errors: ErrOutOfReach, *HistoryError.
func (r *Repo) Locate(ctx context.Context, src Source, at time.Time, seq uint64, progress func(Progress)) (upTo uint64, note string, err error) {
	t, err := r.locate(ctx, src, point{seq, at}, newMeter(progress))
	return t.upTo, t.note, err
}

// ExplainGap returns ErrOutOfReach, with the range that can be restored, if err comes from garbage collection of
// the log up to entry seq. It returns any other error as it is.
func (r *Repo) ExplainGap(ctx context.Context, src Source, seq uint64, err error) error {
	if !cleanedUp(err) {
		return err
	}
	if t, _ := r.Tombstone(ctx, src.Shard); t != nil { // if it cannot be read, err says enough
		return t.outOfReach()
	}
	l := r.shardLog(src.Shard, src.Head)
	if reach, _, _ := l.wholeReach(ctx); reach != nil && seq < reach.Seq {
		return l.refuse(ctx, tooEarly(point{seq: seq}))
	}
	return err
}

// Reader finds where to start for a caller that reads a shard's log itself.
type Reader struct {
	Repo   *Repo
	Source Source
}

// Since returns the entry after which the log has every entry with a timestamp of t or later. If a clock has stepped
// back across t, that is its first occurrence, whereas Repo.Locate takes the last. progress counts segments, and may be nil.
//
// Error: s3segments.ErrMissing if such entries may have been cleaned up.
func (r Reader) Since(ctx context.Context, t time.Time, progress func(done, total int)) (uint64, error) {
	found, err := r.Repo.shardLog(r.Source.Shard, r.Source.Head).findMoment(ctx, t, firstOccurrence, progress)
	if err == nil && found.gone {
		err = fmt.Errorf("%w: entries from %s onwards", s3segments.ErrMissing, moment.Format(t))
	}
	return found.seq, err
}

// FromBase calls build with the furthest snapshot up to an entry, or with nil for the start of the log. Like Repo.Load,
// it falls back to the previous snapshot after a damaged or unreadable one, and starts again if a clean-up has deleted what build was
// reading. An error includes those of the damaged snapshots.
func (r Reader) FromBase(ctx context.Context, upTo uint64, build func(*Base) error) error {
	refused, err := retryAfterCleanUp(r.Repo.log, r.Source.Shard, func() ([]error, error) {
		found, err := r.Repo.candidates(ctx, r.Source.Shard, upTo)
		if err != nil {
			return nil, err
		}
		return firstIntact(r.Repo.log, found, func(c *candidate) error {
			if c == nil {
				return build(nil)
			}
			return build(&Base{r.Repo, *c})
		})
	})
	if err != nil {
		return errors.Join(append(refused, err)...)
	}
	return nil
}

// LoadSlots returns the shard's state and the keys of some slots after an entry, whichever keys they were computed
// from. It needs temporary disk space as Repo.Create does, and without that loads all keys. The caller closes the keyspace.
func (r Reader) LoadSlots(ctx context.Context, upTo uint64, limits keyspace.Config, slots slot.Set) (*keyspace.Keyspace, wal.Position, error) {
	repo := withLimits(r.Repo, limits)
	var st *replay
	dir, done, err := tempDir("")
	if err != nil {
		st, err = repo.replayGuarded(ctx, r.Source, upTo, nil)
	} else {
		defer func() { _ = done() }() // the next tempDir removes what is left
		st, err = builder{repo: repo, dir: dir}.load(ctx, order{Source: r.Source, target: target{upTo: upTo}, slots: &slots})
	}
	if err != nil {
		return nil, wal.Position{}, err
	}
	if err := st.keys.Load(st.ks); err != nil {
		st.close()
		return nil, wal.Position{}, err
	}
	return st.ks, st.pos, nil
}

// Base is a shard's part of a snapshot.
type Base struct {
	repo *Repo
	candidate
}

// Bases lists the snapshots of a shard up to an entry, the furthest in the log first. Error: ErrNewerFormat.
func (r *Repo) Bases(ctx context.Context, shard int, upTo uint64) ([]Base, error) {
	found, err := r.loadable(ctx, shard, upTo)
	bases := make([]Base, len(found))
	for i, c := range found {
		bases[i] = Base{r, c}
	}
	return bases, err
}

// Position is that of the data in the log.
func (b Base) Position() wal.Position { return wal.Position(b.shard.Position) }

// Select loads the keys that want accepts into an empty keyspace, and checks the file's SHA-256 and position. It
// holds no other keys in memory. progress may be nil. Errors: ErrDamaged, ErrNewerFormat.
func (b Base) Select(ctx context.Context, ks *keyspace.Keyspace, want func(db int, key []byte) bool, progress func(Progress)) error {
	return b.open(ctx, newMeter(progress), func(content io.Reader, described *Shard) error {
		return readFile(content, described, func(r io.Reader) (*rdb.Info, error) { return rdb.Select(r, ks, want) })
	})
}
