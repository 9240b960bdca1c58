package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/wal/level"
)

func largeEntry() *Entry {
	payload := make([]byte, 1000)
	rand.NewChaCha8([32]byte{}).Read(payload)
	e := Position{}.Next(KindEffects, 3, 1, payload)
	e.Level = level.Pieces
	return e
}

func TestSplitAndJoin(t *testing.T) {
	e := largeEntry()
	value, pieces := Split(e, 300)
	ref, err := Decode(value)
	if err != nil || ref.Position() != e.Position() || ref.Payload != nil {
		t.Fatalf("decoded %+v, %v", ref, err)
	}
	if p := PiecesOf(value); *p != *ref.Pieces || p.Count != 4 || len(pieces) != 4 || p.Size != 1000+Overhead {
		t.Fatalf("%d pieces, described as %+v", len(pieces), p)
	}
	if p := PiecesOf(Encode(nil, e)); p != nil {
		t.Errorf("an inline entry has pieces: %+v", p)
	}
	if err := (Position{}).Check(ref); !errors.Is(err, ErrCorrupt) {
		t.Errorf("checked before it was joined: %v", err)
	}
	full, err := Join(ref, slices.Concat(pieces...))
	if err != nil || !bytes.Equal(full.Payload, e.Payload) || (Position{}).Check(full) != nil {
		t.Fatalf("joined: %v", err)
	}
	for name, whole := range map[string][]byte{
		"missing": slices.Concat(pieces[:3]...),
		"swapped": slices.Concat(pieces[0], pieces[2], pieces[1], pieces[3]),
	} {
		if _, err := Join(ref, whole); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s pieces: %v", name, err)
		}
	}
	other := *ref
	other.Seq++
	if _, err := Join(&other, slices.Concat(pieces...)); !errors.Is(err, ErrCorrupt) {
		t.Errorf("the pieces of another entry: %v", err)
	}
}

func TestInvalidPiecesAreRefused(t *testing.T) {
	body := func(size uint64, count uint32) []byte {
		return binary.LittleEndian.AppendUint32(append(binary.LittleEndian.AppendUint64(nil, size), 0, 0, 0, 0), count)
	}
	e := largeEntry()
	for name, b := range map[string][]byte{
		"short": body(9, 1)[:15], "no pieces": body(9, 0), "empty pieces": body(9, 10), "huge": body(maxEncoded+1, 1),
	} {
		if _, err := Decode(encode(nil, e, 0, b, flagPieces)); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v", name, err)
		}
	}
	// Older versions refuse pieces by the level, so it must not be understated.
	e.Level = level.Pieces - 1
	if _, err := Decode(encode(nil, e, 0, body(9, 1), flagPieces)); !errors.Is(err, ErrNewerFormat) {
		t.Errorf("below its level: %v", err)
	}
}
