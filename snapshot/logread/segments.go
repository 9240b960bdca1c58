package logread

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// Kept is the run of entries that can be read without a gap up to the log's end.
type Kept struct {
	First    uint64 // Tail+1 when there is none
	Tail     uint64
	Sealed   wal.Position
	Segments []s3segments.SegmentInfo // of First to Sealed, as s3segments.Chain picks them
}

// Kept lists the log.
func (l *Log) Kept(ctx context.Context) (Kept, error) {
	st, err := l.State(ctx)
	if err != nil {
		return Kept{}, err
	}
	infos, err := l.Segments.List(ctx)
	if err != nil {
		return Kept{}, err
	}
	k := Kept{First: st.Sealed.Seq + 1, Tail: st.Tail, Sealed: st.Sealed.Position()}
	for i := len(infos) - 1; i >= 0; i-- {
		if s := infos[i]; s.First < k.First && s.Last+1 >= k.First {
			k.First = s.First
		}
	}
	k.Segments, err = s3segments.Chain(infos, k.First, k.Sealed.Seq)
	return k, err
}

// part is the entries that are taken from a segment, which may overlap its neighbours.
type part struct {
	s3segments.SegmentInfo
	from, to uint64
}

func (k Kept) parts() []part {
	parts, next := make([]part, len(k.Segments)), k.First
	for i, s := range k.Segments {
		parts[i] = part{s, next, min(s.Last, k.Sealed.Seq)}
		next = s.Last + 1
	}
	return parts
}

// stateOfSegments stands in for etcd: all is sealed.
func (l *Log) stateOfSegments(ctx context.Context) (etcdfence.State, error) {
	st := etcdfence.State{Initialized: true}
	infos, err := l.Segments.List(ctx)
	if err != nil || len(infos) == 0 {
		return st, err
	}
	for _, s := range infos {
		st.Tail = max(st.Tail, s.Last)
	}
	last, err := s3segments.Chain(infos, st.Tail, st.Tail)
	if err != nil {
		return st, err
	}
	end, err := l.Segments.PositionAt(ctx, last[0], st.Tail)
	if err != nil {
		return st, err
	}
	st.Sealed = etcdfence.Sealed{Seq: end.Seq, Epoch: end.Epoch, Chain: end.Chain}
	return st, nil
}

// sealedPosition is Position for an entry whose successor is sealed.
func (l *Log) sealedPosition(ctx context.Context, seq uint64) (wal.Position, error) {
	infos, err := l.Segments.ListRange(ctx, seq+1, seq+1)
	if err == nil && len(infos) == 0 {
		infos, err = l.Segments.List(ctx) // which misses no segment that overlaps others
	}
	if err != nil {
		return wal.Position{}, err
	}
	chain, err := s3segments.Chain(infos, seq+1, seq+1)
	if err != nil || seq == 0 {
		return wal.Position{}, err
	}
	return l.Segments.PositionAt(ctx, chain[0], seq)
}

// Base is the place in the log before a segment's first entry.
func (l *Log) Base(ctx context.Context, s s3segments.SegmentInfo) (wal.Position, error) {
	r, err := l.fetch(ctx, s)
	if err != nil {
		return wal.Position{}, err
	}
	return r.Header().Base, nil
}

func (l *Log) fetch(ctx context.Context, s s3segments.SegmentInfo) (*s3segments.Reader, error) {
	body, err := l.Segments.Store().Get(ctx, s.Key)
	if err != nil {
		return nil, err
	}
	r, err := s3segments.NewReader(body)
	if err == nil && (r.Header().First() != s.First || r.Header().Last() != s.Last) {
		err = fmt.Errorf("%w: it holds entries %d to %d", wal.ErrCorrupt, r.Header().First(), r.Header().Last())
	}
	return r, blame(s, err)
}

// each calls fn for the part's entries, of which r is the segment.
func (p part) each(r *s3segments.Reader, fn Func) error {
	var refused error
	_, err := r.Read(r.Header().Base, p.to, func(e *wal.Entry) error {
		if e.Seq >= p.from {
			refused = fn(e, InSegment)
		}
		return refused
	})
	if refused != nil {
		return refused
	}
	return blame(p.SegmentInfo, err)
}

// blame names the segment that an error was found in. A newer format is no damage.
func blame(s s3segments.SegmentInfo, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, wal.ErrNewerFormat):
		return fmt.Errorf("segment %s: %w", s.Key, err)
	}
	return &s3segments.DamagedError{Key: s.Key, Err: err}
}
