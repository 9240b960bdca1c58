package etcdfence

import (
	"testing"

	"github.com/redoubtdb/redoubt/wal"
)

func TestTailFromEveryKnownEntry(t *testing.T) {
	e := newEnv(t)
	_, _, err := e.open().Tail(e.ctx(), 0)
	e.isErr(err, ErrNotInitialized)
	s := e.init(Sealed{})
	expect := func(want uint64) {
		t.Helper()
		for known := range want + 1 {
			if got, _, err := s.Tail(e.ctx(), known); got != want || err != nil {
				t.Fatalf("from %d: %d, %v; want %d", known, got, err, want)
			}
		}
		_, _, err := s.Tail(e.ctx(), want+1)
		e.isErr(err, ErrDiverged)
	}
	expect(0)
	term := e.campaign(s, "a", wal.Position{})
	two := e.append(term, "one", "two")
	four := e.append(term, "three", "four")
	expect(4)
	e.trim(term, two)
	expect(4)
	e.trim(term, four)
	expect(4)
	e.append(term, "five")
	expect(5)
}
