package s3segments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/wal"
)

// headerRead is how many bytes of a segment are read for its header; a cluster's
// name has at most 63.
const headerRead = 1 << 10

// Fork is two segments that hold different entries of the same numbers: they are of
// two histories.
type Fork struct {
	A, B SegmentInfo
	Seq  uint64 // last entry that both hold
}

func (f *Fork) String() string {
	return fmt.Sprintf("%s and %s differ up to entry %d", f.A.Key, f.B.Key, f.Seq)
}

// overlap is two segments that both hold entry seq, the last one that they share.
type overlap struct {
	a, b SegmentInfo
	seq  uint64
}

// overlaps pairs each segment that shares entries with others with the one of those
// before it that reaches furthest. Since the running checksum after an entry
// covers all before it, segments that agree in these pairs agree in all.
func overlaps(infos []SegmentInfo) []overlap {
	sorted := slices.SortedFunc(slices.Values(infos), func(a, b SegmentInfo) int {
		return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(a.Last, b.Last))
	})
	var found []overlap
	for i, furthest := 1, 0; i < len(sorted); i++ {
		a, b := sorted[furthest], sorted[i]
		if b.First <= a.Last {
			found = append(found, overlap{a, b, min(a.Last, b.Last)})
		}
		if b.Last >= a.Last {
			furthest = i
		}
	}
	return found
}

// FirstShared is the first entry that several segments hold, 0 when there is none.
func FirstShared(infos []SegmentInfo) uint64 {
	first := uint64(0)
	for _, o := range overlaps(infos) {
		if first == 0 || o.b.First < first {
			first = o.b.First // the later beginning of the two
		}
	}
	return first
}

// FindFork looks for two histories among segments, nil when there is one. Overlaps
// are no fork in themselves: a primary that was deposed between upload and trim leaves
// one that holds what its successor's holds. Only of segments that overlap is
// anything read, so it takes as long as there are such.
//
// It skips a segment that is missing, damaged or unreadable, because the reader that needs it reports
// that. Errors: wal.ErrNewerFormat, those of S3.
func (s *Shard) FindFork(ctx context.Context, infos []SegmentInfo) (*Fork, error) {
	for _, o := range overlaps(infos) {
		var at [2]wal.Position
		for i, info := range []SegmentInfo{o.a, o.b} {
			var err error
			if at[i], err = s.PositionAt(ctx, info, o.seq); Classify(err).OfObject() {
				// Others were to be compared with it.
				return s.FindFork(ctx, slices.DeleteFunc(slices.Clone(infos), func(i SegmentInfo) bool { return i.Key == info.Key }))
			} else if err != nil {
				return nil, err
			}
		}
		if at[0] != at[1] {
			return &Fork{o.a, o.b, o.seq}, nil
		}
	}
	return nil, nil
}

// PositionAt is the place in the log after entry seq, as a segment has it that holds
// the entry or begins after it. At the segment's ends this takes its header alone.
// Errors: ErrNotFound, *DamagedError, wal.ErrNewerFormat, those of S3.
func (s *Shard) PositionAt(ctx context.Context, info SegmentInfo, seq uint64) (wal.Position, error) {
	var none wal.Position
	if seq+1 < info.First || seq > info.Last {
		return none, fmt.Errorf("segment %s does not hold entry %d", info.Key, seq)
	}
	h, err := s.Header(ctx, info)
	if errors.Is(err, ErrUnreadable) && seq == info.Last { // stores keep the metadata apart from the content
		o, headErr := s.store.Head(ctx, info.Key)
		if end, ok := o.Position(); ok && end.Seq == seq {
			return end, nil
		}
		err = cmp.Or(headErr, err)
	}
	switch {
	case err != nil:
		return none, err
	case seq == h.Last():
		return h.End, nil
	case seq == h.Base.Seq:
		return h.Base, nil
	}
	body, err := s.store.Get(ctx, info.Key)
	if errors.Is(err, ErrDamaged) {
		return none, &DamagedError{info.Key, err}
	}
	if err != nil {
		return none, err
	}
	r, err := s.open(info, body)
	if err != nil {
		return none, err
	}
	pos, err := r.Read(h.Base, seq, func(*wal.Entry) error { return nil })
	if err != nil {
		return none, blame(info.Key, err)
	}
	return pos, nil
}

// Header reads what a segment says of itself. Errors: those of PositionAt.
func (s *Shard) Header(ctx context.Context, info SegmentInfo) (Header, error) {
	b, err := s.store.GetRange(ctx, info.Key, 0, headerRead)
	if errors.Is(err, ErrDamaged) { // the range covers a small segment, so the store's checksum applies
		return Header{}, &DamagedError{info.Key, err}
	}
	if err != nil {
		return Header{}, err
	}
	r := &Reader{b: b}
	if _, err := r.readHeader(); err != nil {
		return Header{}, blame(info.Key, err)
	}
	return r.h, s.isNamed(info, r.h)
}
