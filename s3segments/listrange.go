package s3segments

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

const (
	// smallPage is how many names are asked for at first by a listing that may end early.
	smallPage = 32
	// stepBack is by how many times further back ListRange looks with each try.
	stepBack = 8
)

// errListed ends a listing that has what it came for.
var errListed = errors.New("s3segments: listed far enough")

// each calls fn for the segments that begin with entry first or a later one, in the order of
// their keys, until it returns false.
func (s *Shard) each(ctx context.Context, first uint64, fn func(SegmentInfo) bool) error {
	err := s.store.listAfter(ctx, bucketkeys.Segments(s.n), beforeSegments(s.n, first), smallPage, func(o ObjectInfo) error {
		if info, ok := parseSegment(s.n, o); ok && !fn(info) {
			return errListed
		}
		return nil
	})
	if errors.Is(err, errListed) {
		return nil
	}
	return err
}

// beforeSegments sorts just before the keys of the segments that begin with an entry.
func beforeSegments(shard int, first uint64) string {
	return fmt.Sprintf("%s%020d", bucketkeys.Segments(shard), first)
}

// beginning lists the segments whose first entry is one of first..last.
func (s *Shard) beginning(ctx context.Context, first, last uint64) (infos []SegmentInfo, err error) {
	err = s.each(ctx, first, func(i SegmentInfo) bool {
		if i.First <= last {
			infos = append(infos, i)
		}
		return i.First <= last
	})
	return infos, err
}

// ListFrom is List for the segments that begin with entry first or a later one.
func (s *Shard) ListFrom(ctx context.Context, first uint64) ([]SegmentInfo, error) {
	return s.beginning(ctx, first, math.MaxUint64)
}

// ListRange is List for the segments that hold entries of first..last, however many older and
// newer ones there are. Keys sort by the first entry, so it looks back in growing steps, until it
// has a segment that holds first or ends just before it. One that begins earlier still and
// overlaps that one is missed: who finds a hole or damage asks List before giving up.
func (s *Shard) ListRange(ctx context.Context, first, last uint64) ([]SegmentInfo, error) {
	from := max(first, 1)
	infos, err := s.beginning(ctx, from, last)
	reaches := func(i SegmentInfo) bool { return i.First <= first && i.Last >= first-1 }
	for step := uint64(smallPage); err == nil && from > 1 && !slices.ContainsFunc(infos, reaches); {
		to := from - 1
		from -= min(step, to)
		step = min(step, math.MaxUint64/stepBack) * stepBack
		var earlier []SegmentInfo
		earlier, err = s.beginning(ctx, from, to)
		infos = append(keep(earlier, reaches), infos...)
	}
	return keep(infos, func(i SegmentInfo) bool { return i.Last >= first }), err
}

// Oldest is the segment that the log begins with; false when there is none.
func (s *Shard) Oldest(ctx context.Context) (SegmentInfo, bool, error) { return s.firstFrom(ctx, 0) }

func (s *Shard) firstFrom(ctx context.Context, first uint64) (info SegmentInfo, found bool, err error) {
	err = s.each(ctx, first, func(i SegmentInfo) bool {
		info, found = i, true
		return false
	})
	return info, found, err
}
