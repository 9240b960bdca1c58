package snapshot

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"testing"
	"testing/iotest"
)

func TestSummed(t *testing.T) {
	t.Parallel()
	file := bytes.Repeat([]byte("0123456789"), 3*summedPart/10+7)
	want := sha256.Sum256(file)
	for _, r := range []io.Reader{bytes.NewReader(file), iotest.HalfReader(bytes.NewReader(file)), iotest.DataErrReader(bytes.NewReader(file))} {
		s := newSummed(r)
		got := make([]byte, len(file)/2)
		if _, err := io.ReadFull(s, got); err != nil || !bytes.Equal(got, file[:len(got)]) {
			t.Errorf("other bytes, %v", err)
		}
		// What nobody has read counts, too.
		if err := s.check(hex.EncodeToString(want[:])); err != nil {
			t.Error(err)
		}
		s.stop()
	}
	s := newSummed(io.MultiReader(bytes.NewReader(file), bytes.NewReader([]byte{0})))
	if err := s.check(hex.EncodeToString(want[:])); !errors.Is(err, errMismatch) {
		t.Errorf("a byte more: %v", err)
	}
	s.stop()
	broken := errors.New("broken")
	s = newSummed(io.MultiReader(bytes.NewReader(file), iotest.ErrReader(broken)))
	if err := s.check(hex.EncodeToString(want[:])); !errors.Is(err, broken) {
		t.Errorf("a reader that fails: %v", err)
	}
	s.stop()
	s = newSummed(bytes.NewReader(file)) // nobody reads
	s.stop()
}
