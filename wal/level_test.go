package wal

import (
	"context"
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/wal/level"
)

// TestEntryKeepsItsLevel: it is the number by which every version, the first released
// one among them, tells what it does not read.
func TestEntryKeepsItsLevel(t *testing.T) {
	e := Position{}.Next(KindEffects, 1, 1, unit(0, "SET", "a", "1").AppendTo(nil))
	for _, said := range []int{0, level.First, level.Newest} {
		e.Level = said
		want := level.Said(said)
		enc := Encode(nil, e)
		got, err := Decode(enc)
		if err != nil || int(enc[3]) != want || got.Level != want {
			t.Errorf("level %d: format version %d, read as %+v, %v", said, enc[3], got, err)
		}
	}
	e.Level = level.Newest + 1
	for name, enc := range map[string][]byte{"whole": Encode(nil, e), "by reference": EncodeRef(nil, e, Ref{Key: "k"})} {
		if _, err := Decode(enc); !errors.Is(err, ErrNewerFormat) {
			t.Errorf("%s, of a level to come: %v", name, err)
		}
	}
}

func TestAppenderSaysTheLevel(t *testing.T) {
	w, at := newGatedWriter(), level.First
	a := NewAppender(w, 1, Position{}, AppenderConfig{Level: func() int { return at }})
	defer a.Close()
	took := func(want, units int) {
		t.Helper()
		e, n := <-w.began, 0
		if err := EachUnit(e.Payload, func([]Effect) error { n++; return nil }); err != nil || e.Level != want || n != units {
			t.Fatalf("entry %d has level %d and %d units, want %d and %d; %v", e.Seq, e.Level, n, want, units, err)
		}
	}
	add(t, a, "SET", "a", "1")
	took(1, 1)
	at = 2
	seq, err := a.Mark()
	if err != nil || seq != 2 || a.Executed() != 2 {
		t.Fatalf("mark is in entry %d, executed %d, %v", seq, a.Executed(), err)
	}
	w.answer <- nil
	took(2, 0)
	add(t, a, "SET", "a", "2")
	if seq, err := a.Mark(); err != nil || seq != 3 {
		t.Fatalf("a mark beside a unit is in entry %d, %v", seq, err)
	}
	w.answer <- nil
	took(2, 1)
	w.answer <- nil
	if err := a.WaitCommitted(context.Background(), 3); err != nil {
		t.Fatal(err)
	}
	a.Close()
	if _, err := a.Mark(); !errors.Is(err, ErrClosed) {
		t.Errorf("after the end: %v", err)
	}
}
