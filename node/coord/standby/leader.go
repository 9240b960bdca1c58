package standby

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine/moves"
	"github.com/redoubtdb/redoubt/region/bucketfeed"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	// snapshotsEvery is how often an idle leader looks for a snapshot that is ahead. No segment need follow a gap.
	snapshotsEvery = time.Minute
	// stalledPolls is how many polling intervals pass between two attempts after an error.
	stalledPolls = 4
)

// PollEvery is the interval at which a leader lists its bucket.
func PollEvery(segmentAge time.Duration) time.Duration {
	return min(max(segmentAge/2, 25*time.Millisecond), time.Second)
}

// Data reports how much of the log the node has applied. The engine implements it.
type Data interface {
	Position() wal.Position
	AppliedSeq() uint64 // does not wait for the engine's lock
}

// Leader keeps a standby shard current during one term.
type Leader struct {
	Shard    *etcdfence.Shard
	Segments *s3segments.Shard
	Feed     *bucketfeed.Feed
	Slots    *etcdfence.SlotsPublisher
	Tracker  *Tracker
	Data     Data
	Moves    *moves.Executor
	Apply    func(context.Context, *wal.Entry) error // decrypts and applies an entry
	Every    time.Duration
	Logger   *slog.Logger

	published *migration.State
	current   time.Time // when the pointer last moved, or no snapshot was ahead of it
	failed    error     // of Apply
}

// ErrBehind means that the segments up to the pointer are missing, so the node must load a snapshot.
var ErrBehind = errors.New("the standby is too far behind to continue from its log, and starts again from a snapshot")

// Run follows the bucket until ctx ends, and then returns nil. While the bucket cannot be read, the node serves the
// data that it has. Errors: ErrBehind, those of Apply.
func (l *Leader) Run(ctx context.Context) error {
	defer l.Tracker.stall(nil)
	for {
		known := l.Tracker.Mode()
		err := l.step(ctx)
		switch {
		case l.failed != nil:
			return l.failed
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, ErrBehind):
			return err
		}
		l.report(err)
		wait := l.Every
		if err != nil {
			wait *= stalledPolls
		}
		idle, cancel := context.WithTimeout(ctx, wait)
		_, _ = l.Tracker.Await(idle, func(s etcdfence.Sealed) bool {
			return s.Mode != known || err == nil && s.Seq > l.Data.AppliedSeq()
		})
		cancel()
	}
}

// step applies the log up to the pointer, and then what the bucket has beyond it.
func (l *Leader) step(ctx context.Context) error {
	st, err := l.Shard.State(ctx)
	if err == nil {
		err = l.catchUp(ctx, st.Sealed)
	}
	if err != nil {
		return err
	}
	at, err := l.Feed.Poll(ctx, st.Sealed, func(entries []*wal.Entry) error {
		l.current = time.Now()
		for _, e := range entries {
			if err := l.apply(ctx, e); err != nil {
				return err
			}
		}
		return l.publishSlots(ctx)
	})
	if errors.Is(err, bucketfeed.ErrGap) || s3segments.MissingOrDamaged(err) || errors.Is(err, s3segments.ErrUnreadable) ||
		err == nil && (at.Seq == 0 || time.Since(l.current) > snapshotsEvery) {
		l.current = time.Now()
		next, failed := l.Feed.Skip(ctx, at)
		if failed == nil && next.Seq > at.Seq {
			return l.catchUp(ctx, next)
		}
		err = errors.Join(err, failed)
	}
	return err
}

// catchUp applies the entries over which a skip or another process has moved the pointer.
func (l *Leader) catchUp(ctx context.Context, to etcdfence.Sealed) error {
	_, err := l.Segments.Read(ctx, l.Data.Position(), to.Seq, func(e *wal.Entry) error { return l.apply(ctx, e) })
	switch {
	case errors.Is(err, s3segments.ErrMissing), s3segments.MissingOrDamaged(err):
		return fmt.Errorf("%w: %v", ErrBehind, err)
	case err != nil:
		return err
	}
	return l.publishSlots(ctx)
}

func (l *Leader) apply(ctx context.Context, e *wal.Entry) error {
	if e.Seq <= l.Data.AppliedSeq() { // etcd was restored from a backup, and its pointer catches up
		return nil
	}
	err := l.Apply(ctx, e)
	if !errors.Is(err, context.Canceled) {
		l.failed = err
	}
	return err
}

// publishSlots tells the other shards which slots the applied log gives this one.
func (l *Leader) publishSlots(ctx context.Context) error {
	st, _, _ := l.Moves.Ownership()
	if st == nil || !st.After(l.published) {
		return nil
	}
	err := l.Slots.Publish(ctx, st)
	if err == nil {
		l.published = st
	}
	return err
}

// report records the result of a step, and logs where a stall begins and ends.
func (l *Leader) report(err error) {
	if errors.Is(err, wal.ErrNewerFormat) {
		err = fmt.Errorf("the primary region runs a newer version; upgrade the standby's nodes: %w", err)
	}
	switch was := l.Tracker.stall(err); {
	case err != nil && was == nil:
		l.Logger.Error("the standby cannot follow its bucket, and serves the data that it has", "seq", l.Data.AppliedSeq(), "err", err)
	case err == nil && was != nil:
		l.Logger.Info("the standby follows its bucket again", "seq", l.Data.AppliedSeq())
	}
}
