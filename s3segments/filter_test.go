package s3segments

import (
	"bytes"
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

func TestSegmentsKeepTheirFilter(t *testing.T) {
	t.Parallel()
	shard := NewShard(openStore(t, startS3(t)), 0)
	fetch := func(b []byte) ([]byte, error) {
		if err := shard.store.Put(t.Context(), "segment", b, PutOptions{}); err != nil {
			t.Fatal(err)
		}
		return shard.Filter(t.Context(), SegmentInfo{Key: "segment", Size: int64(len(b))})
	}
	for _, c := range []struct{ level, size, kept int }{
		{level.Functions, 9, 0}, {level.Encryption, 0, 0}, {level.Encryption, 9, 9}, {level.Encryption, 3 * filterGuess, 3 * filterGuess},
	} {
		w, e, filter := NewWriter(Header{}), history(wal.Position{}, 1, 1, small)[0], bytes.Repeat([]byte{7}, c.size)
		e.Level = c.level
		w.SetFilter(filter)
		added := w.Add(e)
		b, _, err := w.Finish()
		if _, _, read := readAll(b, wal.Position{}, 1); errors.Join(added, err, read) != nil {
			t.Fatal(added, err, read)
		}
		if got, err := fetch(b); err != nil || !bytes.Equal(got, filter[:c.kept]) {
			t.Errorf("%+v: %d bytes, %v", c, len(got), err)
		}
		if c.kept == 0 {
			continue
		}
		b[len(b)-trailerSize-crcSize-1] ^= 1
		_, whole := NewReader(b)
		if _, alone := fetch(b); !errors.Is(whole, wal.ErrCorrupt) || !errors.Is(alone, wal.ErrCorrupt) {
			t.Errorf("%+v, damaged: %v, %v", c, whole, alone)
		}
	}
}
