package s3segments

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/wal"
)

// ErrDiverged reports an intact segment that belongs to another history.
var ErrDiverged = errors.New("the logs have diverged")

// Verified is a segment in memory whose every byte has been checked.
type Verified struct {
	Header
	info SegmentInfo
	body []byte
}

// Fetch downloads and verifies a segment that must continue the log after a position, which may be inside it. It needs
// no encryption key. Errors: ErrDiverged, and those of CheckSegment.
func (s *Shard) Fetch(ctx context.Context, info SegmentInfo, after wal.Position) (*Verified, error) {
	continues := false
	v, err := s.verify(ctx, info, func(p wal.Position) { continues = continues || p == after })
	if err == nil && !continues {
		return nil, fmt.Errorf("%w: %s does not continue %v", ErrDiverged, s.store.URL(info.Key), after)
	}
	return v, err
}

// Key is the segment's key in its cluster's folder.
func (v *Verified) Key() string { return v.info.Key }

// CopyTo stores the segment under the same key in another bucket, unless that has its entries there. Error: ErrDiverged.
func (v *Verified) CopyTo(ctx context.Context, to *Store) error {
	err := to.Put(ctx, v.info.Key, v.body, PutOptions{IfNoneMatch: true, Metadata: v.metadata(v.body)})
	if !errors.Is(err, ErrExists) {
		return err
	}
	h, err := NewShard(to, v.Shard).Header(ctx, v.info)
	if err == nil && h.End != v.End {
		return fmt.Errorf("%w: %s ends at %v, not at %v", ErrDiverged, to.URL(v.info.Key), h.End, v.End)
	}
	return err
}
