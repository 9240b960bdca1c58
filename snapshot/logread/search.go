package logread

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/keyfilter"
	"github.com/redoubtdb/redoubt/wal"
)

// Searched is how far a search has come.
type Searched struct {
	Segments int // that are of the time in question
	Asked    int // of them, for their filter
	Matching int // of those, that may have the key
	Read     int // of those
	// Oldest is the oldest entry that is kept, if earlier ones that are not may be of the time in question; or 0.
	Oldest uint64
}

// Search calls fn, in order, for entries stamped at since or later, among them all that may have changed a key in
// any database. Segments whose filter rules the key out are not read, so entries are checked to continue each other
// within a segment only. The Log must have Keys. progress may be nil.
func (l *Log) Search(ctx context.Context, key []byte, since time.Time, progress func(Searched), fn Func) (Searched, error) {
	k, err := l.Kept(ctx)
	if err != nil {
		return Searched{}, err
	}
	parts := slices.DeleteFunc(k.parts(), func(p part) bool { return p.storedBefore(since) })
	s := Searched{Segments: len(parts)}
	if k.First > 1 && (len(k.Segments) == 0 || !k.Segments[0].LastModified.Before(since)) {
		s.Oldest = k.First
	}
	if progress == nil {
		progress = func(Searched) {}
	}
	open := l.decrypting(ctx, fn)
	recent := func(e *wal.Entry, in Place) error {
		if time.UnixMilli(e.Time).Before(since) {
			return nil
		}
		return open(e, in)
	}
	var matching []part
	err = inOrder(ctx, parts, small, func(ctx context.Context, p part) (bool, error) {
		return l.mayHave(ctx, p, key)
	}, func(p part, may bool) error {
		if may {
			matching = append(matching, p)
		}
		s.Asked, s.Matching = s.Asked+1, len(matching)
		progress(s)
		return nil
	})
	if err != nil {
		return s, err
	}
	err = inOrder(ctx, matching, whole, func(ctx context.Context, p part) (*s3segments.Reader, error) {
		r, err := l.fetch(ctx, p.SegmentInfo)
		if errors.Is(err, s3segments.ErrNotFound) {
			return nil, nil
		}
		return r, err
	}, func(p part, r *s3segments.Reader) error {
		if r == nil { // cleaned up since it was listed
			s.Oldest = p.to + 1
			return nil
		}
		s.Read++
		progress(s)
		return p.each(r, recent)
	})
	if err == nil {
		_, err = l.read(ctx, k.Sealed, k.Tail, recent)
	}
	return s, err
}

// mayHave asks a segment's filter. What is wrong with a segment is left for the reading to find.
func (l *Log) mayHave(ctx context.Context, p part, key []byte) (bool, error) {
	stored, err := l.Segments.Filter(ctx, p.SegmentInfo)
	if s3segments.MissingOrDamaged(err) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	f, err := keyfilter.Open(ctx, l.Keys, p.First, p.Last, stored)
	return f.MayHave(key), err
}
