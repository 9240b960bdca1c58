package snapshot

import (
	"context"
	"errors"

	"github.com/redoubtdb/redoubt/s3segments"
)

// A bucket may keep millions of old segments. Segments never change, so they are compared with each
// other once: before a snapshot is made, which notes in Shard.LogFrom where the next check takes over.

// listing is segments of a shard.
type listing struct {
	infos []s3segments.SegmentInfo
	from  uint64 // those that begin before this entry are left out; 0: none is
}

// list lists the segments from a Shard.LogFrom on, or all where that would not do.
func (l *shardLog) list(ctx context.Context, from uint64) (listing, error) {
	if from > 1 {
		infos, enough, err := l.segments.ListRecent(ctx, from)
		if enough || err != nil {
			return listing{infos, from}, err
		}
	}
	infos, err := l.segments.List(ctx)
	return listing{infos: infos}, err
}

// listChecked is list and checkHistory. A part of the listing can only acquit: at a finding, or
// a hole up to sealed, all of it is judged. The listing comes with a *HistoryError, too.
func (l *shardLog) listChecked(ctx context.Context, from, sealed uint64, claims []claim) (listing, error) {
	found, err := l.list(ctx, from)
	if err != nil {
		return found, err
	}
	err = l.checkHistory(ctx, found, claims)
	if found.from > 0 && (errors.Is(err, ErrOtherHistory) || s3segments.Extent(found.infos, from) < sealed) {
		return l.listChecked(ctx, 0, sealed, claims)
	}
	return found, err
}

// compared is a listing that was found to be of etcd's history.
type compared struct {
	listing
	sealed uint64 // before it was listed: all segments up to here were there
}

// logFrom is the Shard.LogFrom of a snapshot at entry seq.
func (c compared) logFrom(seq uint64) uint64 {
	seq = min(seq, c.sealed)
	for _, s := range c.infos { // by their first entries
		if s.First <= seq && seq <= s.Last {
			return s.First
		}
	}
	return 0
}

// furthestLogFrom is the highest Shard.LogFrom that snapshots have.
func furthestLogFrom(all []Summary, shard int) (from uint64) {
	for _, c := range partsOf(all, shard) {
		from = max(from, c.shard.LogFrom)
	}
	return from
}
