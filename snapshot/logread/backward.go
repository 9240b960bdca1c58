package logread

import (
	"context"
	"slices"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// Backward calls fn for the entries from last down to first. It holds the entries of one segment, or of the head,
// at a time. They are checked to continue each other within a segment only.
//
// Errors: *s3segments.MissingError before any sealed entry is delivered; those of Read.
func (l *Log) Backward(ctx context.Context, first, last uint64, fn Func) error {
	st, err := l.State(ctx)
	if err != nil || first > last {
		return err
	}
	// backwards delivers what read delivers, in reverse.
	backwards := func(in Place, read func(Func) error) error {
		var entries []*wal.Entry
		err := read(l.decrypting(ctx, func(e *wal.Entry, _ Place) error {
			if e.Seq >= first {
				entries = append(entries, e)
			}
			return nil
		}))
		for i := len(entries) - 1; i >= 0 && err == nil; i-- {
			err = fn(entries[i], in)
		}
		return err
	}
	if last > st.Sealed.Seq {
		err := backwards(InHead, func(take Func) error {
			_, err := l.read(ctx, st.Sealed.Position(), last, take)
			return err
		})
		if err != nil {
			return err
		}
	}
	if last = min(last, st.Sealed.Seq); first > last {
		return nil
	}
	chain, err := l.chain(ctx, first, last)
	if err != nil {
		return err
	}
	parts := Kept{First: first, Sealed: wal.Position{Seq: last}, Segments: chain}.parts()
	slices.Reverse(parts)
	return inOrder(ctx, parts, whole, func(ctx context.Context, p part) (*s3segments.Reader, error) {
		return l.fetch(ctx, p.SegmentInfo)
	}, func(p part, r *s3segments.Reader) error {
		return backwards(InSegment, func(take Func) error { return p.each(r, take) })
	})
}

// chain lists the segments that hold the entries first to last.
func (l *Log) chain(ctx context.Context, first, last uint64) ([]s3segments.SegmentInfo, error) {
	infos, err := l.Segments.ListRange(ctx, first, last)
	if err != nil {
		return nil, err
	}
	if chain, err := s3segments.Chain(infos, first, last); err == nil {
		return chain, nil
	}
	if infos, err = l.Segments.List(ctx); err != nil { // which misses no segment that overlaps others
		return nil, err
	}
	return s3segments.Chain(infos, first, last)
}
