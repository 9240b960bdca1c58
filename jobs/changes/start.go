package changes

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/wal"
)

// Start is where a stream begins. The zero value is the end of the log.
type Start struct {
	oldest bool
	seq    uint64
	time   *time.Time // with seq: the number is a time too, and counts as one if the log has no such entry
	after  *Position
}

// After goes on behind a position.
func After(p Position) Start { return Start{after: &p} }

// ParseStart reads "now", "oldest", the number of the first entry, a moment that has passed, or a Position. A
// number of ten or more digits that lies beyond the end of the log is a Unix time.
func ParseStart(text string, now time.Time) (Start, error) {
	switch text = strings.TrimSpace(text); strings.ToLower(text) {
	case "", "now":
		return Start{}, nil
	case "oldest":
		return Start{oldest: true}, nil
	}
	t, timeErr := moment.Parse(text, now)
	if seq, err := strconv.ParseUint(text, 10, 64); err == nil {
		if timeErr == nil && len(text) >= 10 && !t.After(now) {
			return Start{seq: max(seq, 1), time: &t}, nil
		}
		return Start{seq: max(seq, 1)}, nil
	}
	if p, err := ParsePosition(text); err == nil {
		return After(p), nil
	}
	if timeErr != nil && !moment.Unrecognized(timeErr) {
		return Start{}, timeErr
	}
	if timeErr != nil {
		return Start{}, fmt.Errorf("%.80q is not a valid starting point: use now, oldest, an entry number, a position, or a time such as 2026-12-18T14:31:59Z or -10m", text)
	}
	if t.After(now) {
		return Start{}, fmt.Errorf("%s is in the future: the current time is %s", moment.Format(t), moment.Format(now))
	}
	return Start{time: &t}, nil
}

// String is a text that ParseStart reads as the same start, at any time and in any time zone.
func (s Start) String() string {
	switch {
	case s.oldest:
		return "oldest"
	case s.after != nil:
		return s.after.String()
	case s.seq > 0:
		return strconv.FormatUint(s.seq, 10)
	case s.time != nil:
		return s.time.UTC().Format(time.RFC3339Nano)
	}
	return "now"
}

// resolve finds the position that a stream begins at. One that the options name is not checked against the logs yet.
func (s *Source) resolve(ctx context.Context, l clusterlog.Layout, o Options) (Position, error) {
	switch {
	case o.From.after != nil:
		return o.From.after.in(l)
	case l.Sharded():
		return s.startOutsideHandover(ctx, o)
	}
	log, start := shardLog{s.cluster.Shard(s.shard)}, Position{Snapshot: o.Snapshot}
	seq, err := log.lastLeftOut(ctx, o)
	if err == nil {
		start.Entry, err = log.Log.Position(ctx, seq)
	}
	return start, log.explainGone(ctx, err, o.LoadsData())
}

// verify makes sure that a position is of this log, and returns that of the last entry that is wholly behind it.
func (s shardLog) verify(ctx context.Context, p Position) (wal.Position, error) {
	has, err := s.Log.Position(ctx, p.Entry.Seq)
	switch {
	case errors.Is(err, logread.ErrBeyond), err == nil && has != p.Entry:
		return has, fmt.Errorf("position %s is %w: it belongs to another cluster, or to entries that a recovery discarded. Start over with a snapshot", p, ErrOtherLog)
	case err == nil && p.Done > 0 && !p.Snapshot:
		return s.Log.Position(ctx, p.Entry.Seq-1)
	}
	return has, err
}

// lastLeftOut is the entry before a stream's first.
func (s shardLog) lastLeftOut(ctx context.Context, o Options) (uint64, error) {
	switch from := o.From; {
	case from.time != nil && from.seq == 0:
		return s.lastBefore(ctx, *from.time, o.Progress)
	case from.oldest:
		return s.lastGone(ctx, o.LoadsData())
	}
	st, err := s.Log.State(ctx)
	switch {
	case err != nil || o.From.seq == 0:
		return st.Tail, err
	case o.From.seq > st.Tail+1 && o.From.time != nil:
		return s.lastBefore(ctx, *o.From.time, o.Progress)
	case o.From.seq > st.Tail+1:
		return 0, fmt.Errorf("entry %d is %w: start at entry %d (\"now\") or earlier", o.From.seq, logread.ErrBeyond, st.Tail+1)
	}
	return o.From.seq - 1, nil
}

// lastBefore leaves out no entry that is stamped at t or later, though clocks stepped.
func (s shardLog) lastBefore(ctx context.Context, t time.Time, progress func(string)) (uint64, error) {
	s.Log.Logger.Info("starting at " + moment.Format(t))
	return s.Since(ctx, t, func(done, total int) {
		progress(fmt.Sprintf("searching for %s, segment %d of %d", moment.Format(t), done, total))
	})
}

// lastGone is the earliest entry that a stream can begin after. One with data needs a snapshot there.
func (s shardLog) lastGone(ctx context.Context, withData bool) (uint64, error) {
	k, err := s.Log.Kept(ctx)
	if err != nil || k.First == 1 || !withData {
		return k.First - 1, err
	}
	all, err := s.Snapshots.List(ctx)
	seq := k.Tail
	for _, one := range all {
		if one.Err != nil {
			continue
		}
		if p, err := one.Manifest.Find(s.Number); err == nil && p.Position.Seq >= k.First-1 {
			seq = min(seq, p.Position.Seq)
		}
	}
	return seq, err
}

// explainGone adds to an error for entries that are not kept where a stream can begin. Other errors stay.
func (s shardLog) explainGone(ctx context.Context, err error, withData bool) error {
	if !isGone(err) {
		return err
	}
	seq, listErr := s.lastGone(ctx, withData)
	if listErr != nil {
		return errors.Join(err, listErr)
	}
	return fmt.Errorf("%w: start at entry %d (\"oldest\") or later, or start over with a snapshot; raise --log-retention on the nodes to keep more (%w)", ErrGone, seq+1, err)
}

func isGone(err error) bool {
	return errors.Is(err, s3segments.ErrMissing) || errors.Is(err, s3segments.ErrNotFound) || errors.Is(err, snapshot.ErrOutOfReach)
}
