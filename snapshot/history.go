package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// HistoryError says that object storage and etcd do not have one and the same log of a
// shard, which is so when etcd was put back to an earlier state. To go on, or to delete
// anything, could lose the last copy of what was acknowledged. It is an
// ErrOtherHistory, and ErrEtcdBehind or ErrForked.
type HistoryError struct {
	Kind   error // ErrEtcdBehind or ErrForked
	Detail string
}

func (e *HistoryError) Error() string {
	return fmt.Sprintf("%v: %s. If etcd was restored from a backup and the newer etcd still exists, bring that one back. "+
		"Otherwise leave the nodes running and run `redoubt recover --all`; `redoubt recover --dry-run` compares the two histories", e.Kind, e.Detail)
}

// Is makes errors.Is true for ErrOtherHistory.
func (e *HistoryError) Is(target error) bool { return target == ErrOtherHistory }

// Unwrap returns Kind.
func (e *HistoryError) Unwrap() error { return e.Kind }

// CheckHistory compares what object storage holds of a shard's log with what etcd knows
// of it: whether the log in etcd reaches as far, and whether segments, snapshots and
// head are of one history. It reads only listings, manifests, and of segments those
// that overlap or that a snapshot stands in. Segments that were compared when a snapshot
// was made are not listed again.
//
// Errors: *HistoryError, etcdfence.ErrNotInitialized, wal.ErrNewerFormat.
func (r *Repo) CheckHistory(ctx context.Context, shard int, head Head) error {
	_, err := r.compareHistory(ctx, shard, head)
	return err
}

// compareHistory is CheckHistory, and returns what it has looked at.
func (r *Repo) compareHistory(ctx context.Context, shard int, head Head) (c compared, err error) {
	all, err := r.listFor(ctx, shard)
	if err != nil {
		return c, err
	}
	claims, err := r.claims(ctx, shard, head, all)
	if err != nil {
		return c, err
	}
	state, err := head.State(ctx)
	if err != nil {
		return c, err
	}
	c.sealed = state.Sealed.Seq
	c.listing, err = r.shardLog(shard, head).listChecked(ctx, furthestLogFrom(all, shard), c.sealed, claims)
	return c, err
}

// claim is where an object says that it stands in the log.
type claim struct {
	pos    wal.Position
	object string
}

// claims are the places of a shard's snapshots. One past the end of the log counts only
// when its files are not damaged: recovery passes over a damaged one and leaves it there.
func (r *Repo) claims(ctx context.Context, shard int, head Head, all []Summary) ([]claim, error) {
	state, err := head.State(ctx)
	if err != nil {
		return nil, err
	}
	if all, err = r.withStandIns(ctx, all, shard); err != nil {
		return nil, err
	}
	var found []claim
	for _, s := range all {
		if s.Err != nil || isDamage(s.Manifest.standIn.err) {
			continue
		}
		part, err := s.Manifest.Find(shard)
		if err != nil {
			continue // of other shards
		}
		if outsideLog(state.Sealed, part.Position.Seq, part.Position.Epoch) {
			continue
		}
		if part.Position.Seq > state.Tail && s.Manifest.standIn.err == nil {
			damage, err := r.inspect(ctx, s.Manifest, false, nil)
			if err != nil {
				return nil, err
			}
			if isDamage(damage) {
				continue
			}
		}
		found = append(found, claim{wal.Position(part.Position), "snapshot " + s.Name})
	}
	return found, nil
}

// checkHistory is CheckHistory of what was listed. etcd is asked only now: in a sound
// shard nothing is in object storage that is not in its log by then, however busy it is.
func (l *shardLog) checkHistory(ctx context.Context, found listing, claims []claim) error {
	for turns := 0; ; turns++ {
		state, err := l.head.State(ctx)
		switch {
		case err != nil:
			return err
		case !state.Initialized:
			return etcdfence.ErrNotInitialized
		}
		known, err := l.withoutStrays(ctx, found.infos, state.Sealed)
		if err != nil {
			return err
		}
		if detail := behind(known, claims, state); detail != "" {
			return &HistoryError{ErrEtcdBehind, detail}
		}
		err = l.checkForks(ctx, known, claims, state)
		if err == nil {
			err = l.checkUnlisted(ctx, found.from, claims, state)
		}
		if !errors.Is(err, etcdfence.ErrTrimmed) || turns == maxTurns {
			return err
		}
		// What was to be compared with the head is in new segments.
		if found, err = l.list(ctx, found.from); err != nil {
			return err
		}
	}
}

// behind says what object storage has that an etcd in this state cannot have seen: an
// entry past its log, or an epoch past those that its revisions can have given; "" when
// there is nothing.
func behind(infos []s3segments.SegmentInfo, claims []claim, state etcdfence.State) string {
	last, newest := claim{}, claim{}
	note := func(c claim) {
		if c.pos.Seq > last.pos.Seq {
			last = c
		}
		if c.pos.Epoch > newest.pos.Epoch {
			newest = c
		}
	}
	for _, s := range infos {
		note(claim{wal.Position{Seq: s.Last, Epoch: s.Epoch}, s.Key})
	}
	for _, c := range claims {
		note(c)
	}
	if last.pos.Seq > state.Tail {
		return fmt.Sprintf("object storage has the log up to entry %d (%s), etcd only up to entry %d", last.pos.Seq, last.object, state.Tail)
	}
	if given := state.Sealed.EpochBase + state.Revision; newest.pos.Epoch > given && state.Sealed.Mode.Writes() {
		return fmt.Sprintf("object storage has epoch %d (%s), but etcd has issued no epoch above %d", newest.pos.Epoch, newest.object, given)
	}
	return ""
}

// checkForks compares the content of what claims to be the same part of the log.
func (l *shardLog) checkForks(ctx context.Context, infos []s3segments.SegmentInfo, claims []claim, state etcdfence.State) error {
	fork, err := l.segments.FindFork(ctx, infos)
	if err != nil {
		return err
	}
	if fork != nil {
		return &HistoryError{ErrForked, fork.String()}
	}
	for _, s := range infos {
		if s.Last < state.Sealed.Seq {
			continue
		}
		end, err := l.segments.PositionAt(ctx, s, s.Last)
		if s3segments.MissingOrDamaged(err) || isUnreadable(err) && s.Key == state.Sealed.Segment {
			continue // whoever needs it will say so
		}
		if err != nil {
			return err
		}
		claims = append(slices.Clip(claims), claim{end, s.Key})
	}
	slices.SortStableFunc(claims, func(a, b claim) int { return cmp.Compare(a.pos.Seq, b.pos.Seq) })
	for _, c := range claims {
		if err := l.checkClaim(ctx, infos, state, c); err != nil {
			return err
		}
	}
	return nil
}

// checkUnlisted compares the claims before the entry that a listing began with, each with the
// segment that it stands in.
func (l *shardLog) checkUnlisted(ctx context.Context, from uint64, claims []claim, state etcdfence.State) error {
	claims = slices.DeleteFunc(slices.Clone(claims), func(c claim) bool { return c.pos.Seq >= from })
	if len(claims) == 0 {
		return nil
	}
	begin, err := l.begin(ctx)
	if err != nil {
		return err
	}
	for _, c := range claims {
		if c.pos.Seq < begin {
			continue
		}
		infos, err := l.segments.ListRange(ctx, c.pos.Seq, c.pos.Seq)
		if err == nil {
			err = l.checkClaim(ctx, infos, state, c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *shardLog) checkClaim(ctx context.Context, infos []s3segments.SegmentInfo, state etcdfence.State, c claim) error {
	pos, known, err := l.position(ctx, infos, state, c.pos.Seq)
	if err == nil && known && pos != c.pos {
		return &HistoryError{ErrForked, fmt.Sprintf("%s is at %v, but the log in etcd has %v", c.object, c.pos, pos)}
	}
	return err
}

// position is the place in the log after entry seq; known is false when nothing is
// left that tells.
func (l *shardLog) position(ctx context.Context, infos []s3segments.SegmentInfo, state etcdfence.State, seq uint64) (pos wal.Position, known bool, err error) {
	switch {
	case seq == 0:
		return pos, true, nil
	case seq == state.Sealed.Seq:
		return state.Sealed.Position(), true, nil
	case seq > state.Sealed.Seq:
		err = l.head.ReadHead(ctx, seq, seq, func(e *wal.Entry, _ int) error {
			pos, known = e.Position(), true
			return nil
		})
		return pos, known, err
	}
	chain, err := s3segments.Chain(infos, seq, seq)
	if errors.Is(err, s3segments.ErrMissing) {
		return pos, false, nil
	}
	if err != nil {
		return pos, false, err
	}
	pos, err = l.segments.PositionAt(ctx, chain[0], seq)
	if Classify(err).OfObject() {
		return pos, false, nil
	}
	return pos, err == nil, err
}
