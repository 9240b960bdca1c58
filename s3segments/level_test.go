package s3segments

import (
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// TestSegmentHasTheLevelOfItsEntries: one entry that an older version does not read
// makes it refuse the segment at its first bytes.
func TestSegmentHasTheLevelOfItsEntries(t *testing.T) {
	t.Parallel()
	var entries []*wal.Entry
	at := wal.Position{}
	for range 3 {
		entries = append(entries, at.Next(wal.KindEffects, 1, 1, []byte("payload")))
		at = entries[len(entries)-1].Position()
	}
	b, h := segmentOf(t, wal.Position{}, 1, entries)
	if r, err := NewReader(b); err != nil || le.Uint16(b[4:]) != level.First || h.Level != level.First || r.Header() != h {
		t.Errorf("format %d, header %+v, %v", le.Uint16(b[4:]), h, err)
	}
	entries[1].Level = level.Newest + 1
	b, h = segmentOf(t, wal.Position{}, 1, entries)
	if h.Level != level.Newest+1 {
		t.Errorf("header %+v", h)
	}
	if _, err := NewReader(b); !errors.Is(err, wal.ErrNewerFormat) || !strings.Contains(err.Error(), "segment format") {
		t.Errorf("got %v", err)
	}
}
