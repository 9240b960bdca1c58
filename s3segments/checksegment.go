package s3segments

import (
	"context"

	"github.com/redoubtdb/redoubt/wal"
)

// CheckSegment reads a segment alone and checks every byte of it, and that its
// entries follow each other. It holds the segment in memory, as the Sealer did that
// made it. Errors: *DamagedError, also when it is not there; wal.ErrNewerFormat; those
// of S3.
func (s *Shard) CheckSegment(ctx context.Context, info SegmentInfo) error {
	_, err := s.verify(ctx, info, func(wal.Position) {})
	return err
}

// verify is CheckSegment. It calls visit with the position before the first entry, and after each one.
func (s *Shard) verify(ctx context.Context, info SegmentInfo, visit func(wal.Position)) (*Verified, error) {
	body, err := s.store.Get(ctx, info.Key)
	if Classify(err) == FaultDamaged {
		return nil, &DamagedError{info.Key, err}
	}
	if err != nil {
		return nil, err
	}
	r, err := s.open(info, body)
	if err != nil {
		return nil, err
	}
	visit(r.Header().Base)
	_, err = r.Read(r.Header().Base, info.Last, func(e *wal.Entry) error {
		visit(e.Position())
		return nil
	})
	if err != nil {
		return nil, blame(info.Key, err)
	}
	return &Verified{r.Header(), info, body}, nil
}
