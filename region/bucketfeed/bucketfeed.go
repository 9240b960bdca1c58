// Package bucketfeed moves a standby shard's sealed pointer over the log that a mirror has copied into its bucket.
//
// The pointer moves one segment at a time, and only over entries that continue its running checksum. That needs no
// master key. Where the log has a gap, the pointer skips to a later snapshot, which the nodes then load. Objects of a
// history that a promotion has discarded are ignored.
//
// Several feeds may work on one shard, because each move compares the pointer. A poll that finds nothing takes one
// LIST request.
package bucketfeed

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// ErrGap means that the bucket has later entries, but not the next one.
var ErrGap = errors.New("the standby is too far behind, and needs a newer snapshot from the mirror")

// errOvertaken ends a read whose pointer was moved or frozen by another process.
var errOvertaken = errors.New("the sealed pointer has changed")

// Feed advances one shard. It is for one goroutine.
type Feed struct {
	modes    etcdfence.Modes
	segments *s3segments.Shard
	repo     *snapshot.Repo

	listed bool
	cursor uint64 // the first entry of the last segment that begins at or before the pointer
}

// New returns a shard's feed. It does no I/O.
func New(shard *etcdfence.Shard, segments *s3segments.Shard, repo *snapshot.Repo) *Feed {
	return &Feed{modes: etcdfence.Modes{Shard: shard}, segments: segments, repo: repo}
}

// Poll advances the pointer from at over the segments that continue it, and returns it. deliver gets each segment's
// entries once the pointer covers them. Errors: ErrGap, those of s3segments.Shard.Read, that of deliver.
func (f *Feed) Poll(ctx context.Context, at etcdfence.Sealed, deliver func([]*wal.Entry) error) (etcdfence.Sealed, error) {
	if at.Mode.Phase != etcdfence.Following {
		return at, nil
	}
	infos, err := f.list(ctx, at)
	if err != nil || len(infos) == 0 {
		return at, err
	}
	end := s3segments.Extent(infos, at.Seq+1)
	if end == at.Seq {
		return at, fmt.Errorf("%w: entries %d to %d are not in the bucket", ErrGap, at.Seq+1, infos[0].First-1)
	}
	ends := map[uint64]string{}
	for _, s := range infos {
		ends[s.Last] = s.Key
	}
	var entries []*wal.Entry
	_, err = f.segments.ReadSegments(ctx, infos, at.Position(), end, func(e *wal.Entry) error {
		if entries = append(entries, e); ends[e.Seq] == "" {
			return nil
		}
		next, err := f.modes.Advance(ctx, at, pointer(e.Position(), ends[e.Seq], time.UnixMilli(e.Time)))
		if err != nil {
			return err
		}
		if at = next; at.Position() != e.Position() {
			return errOvertaken
		}
		err, entries = deliver(entries), nil
		return err
	})
	if errors.Is(err, errOvertaken) {
		err = nil
	}
	return at, err
}

func pointer(p wal.Position, segment string, written time.Time) etcdfence.Sealed {
	return etcdfence.Sealed{Seq: p.Seq, Epoch: p.Epoch, Chain: p.Chain, Segment: segment, Time: written.UTC()}
}

// list returns the segments that reach beyond the pointer. One of them may begin before it.
func (f *Feed) list(ctx context.Context, at etcdfence.Sealed) (infos []s3segments.SegmentInfo, err error) {
	if f.listed && f.cursor <= at.Seq {
		infos, err = f.segments.ListFrom(ctx, f.cursor)
	} else {
		infos, err = f.segments.ListRange(ctx, max(at.Seq, 1), math.MaxUint64)
		f.listed, f.cursor = err == nil, 0
	}
	if err != nil {
		return nil, fmt.Errorf("list segments: %w", err)
	}
	for _, s := range infos {
		if s.First <= at.Seq {
			f.cursor = max(f.cursor, s.First)
		}
	}
	return slices.DeleteFunc(infos, func(s s3segments.SegmentInfo) bool { return s.Last <= at.Seq || at.Mode.Lost.Has(s.Last, s.Epoch) }), nil
}

// Skip advances the pointer from at to the newest snapshot, if that is ahead, and returns it.
func (f *Feed) Skip(ctx context.Context, at etcdfence.Sealed) (etcdfence.Sealed, error) {
	if at.Mode.Phase != etcdfence.Following {
		return at, nil
	}
	newest, err := snapshot.Furthest(ctx, f.repo, f.segments.Number(), at.Mode.Lost)
	if newest == nil || newest.Position.Seq <= at.Seq {
		return at, err
	}
	return f.modes.Advance(ctx, at, pointer(wal.Position(newest.Position), "", newest.EntryTime))
}

// Preview reads what Drain would read from at, and returns where that ends. It does not move the pointer. gap reports
// that the bucket has later entries, which are out of reach. Errors: those of s3segments.Shard.Read.
func (f *Feed) Preview(ctx context.Context, at etcdfence.Sealed) (end etcdfence.Sealed, gap bool, _ error) {
	newest, err := snapshot.Furthest(ctx, f.repo, f.segments.Number(), at.Mode.Lost)
	if err != nil {
		return at, false, err
	}
	if end = at; newest != nil && newest.Position.Seq > at.Seq {
		end = pointer(wal.Position(newest.Position), "", newest.EntryTime)
		end.Mode = at.Mode
	}
	infos, err := f.list(ctx, end)
	if err != nil {
		return end, false, err
	}
	last := s3segments.Extent(infos, end.Seq+1)
	_, err = f.segments.ReadSegments(ctx, infos, end.Position(), last, func(e *wal.Entry) error {
		end = pointer(e.Position(), "", time.UnixMilli(e.Time))
		return nil
	})
	return end, slices.ContainsFunc(infos, func(s s3segments.SegmentInfo) bool { return s.Last > last }), err
}

// Drain advances the pointer as far as the bucket allows, and returns it. Entries after a gap that no snapshot
// bridges are out of reach, which is not an error. Errors: etcdfence.ErrNotInitialized, those of s3segments.Shard.Read.
func (f *Feed) Drain(ctx context.Context) (etcdfence.Sealed, error) {
	st, err := f.modes.Shard.State(ctx)
	if err == nil && !st.Initialized {
		err = etcdfence.ErrNotInitialized
	}
	if err != nil {
		return st.Sealed, err
	}
	at, err := f.Skip(ctx, st.Sealed)
	for moved := true; moved && err == nil; {
		before := at
		at, err = f.Poll(ctx, at, func([]*wal.Entry) error { return nil })
		moved = at.Seq != before.Seq || at.Mode != before.Mode
	}
	if errors.Is(err, ErrGap) {
		err = nil
	}
	return at, err
}
