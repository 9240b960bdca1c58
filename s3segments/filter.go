package s3segments

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/wal"
)

// FilterBuilder makes a segment's filter of keys, whose bytes mean nothing to this package.
type FilterBuilder interface {
	// Add is told of the segment's entries in order, as they are stored. It must not keep those of a ScannedHead.
	Add(ctx context.Context, e *wal.Entry)
	// Finish returns the filter of the entries first to last; nil: there is none.
	Finish(first, last uint64) []byte
}

// filterGuess is how much of a segment's end is fetched for its filter at first, at most.
const filterGuess = 32 << 10

// Filter fetches a segment's filter without its entries; nil: it has none. Errors: *DamagedError, ErrNotFound.
func (s *Shard) Filter(ctx context.Context, info SegmentInfo) ([]byte, error) {
	guess := min(filterGuess, 1024+info.Size/16) // a key takes some two bytes of the filter
	for from := max(0, info.Size-guess); ; {
		end, err := s.store.GetRange(ctx, info.Key, from, info.Size-from)
		if errors.Is(err, ErrDamaged) {
			return nil, &DamagedError{info.Key, err}
		}
		if err != nil {
			return nil, err
		}
		t, err := readTrailer(end, uint64(from)+uint64(len(end)))
		if err == nil && t.filter < uint64(from) {
			from = int64(t.filter)
			continue
		}
		var filter []byte
		if err == nil {
			filter, err = readFilter(end[t.filter-uint64(from) : len(end)-trailerSize])
		}
		if err != nil {
			return nil, &DamagedError{Key: info.Key, Err: err}
		}
		return filter, nil
	}
}

// readFilter checks what is between index and trailer.
func readFilter(b []byte) ([]byte, error) {
	if len(b) == 0 {
		return nil, nil
	}
	if len(b) <= crcSize {
		return nil, fmt.Errorf("filter: %w: %d bytes", wal.ErrCorrupt, len(b))
	}
	if err := checkCRC(b); err != nil {
		return nil, fmt.Errorf("filter: %w", err)
	}
	return b[:len(b)-crcSize], nil
}
