package hyperloglog

import (
	"math/rand/v2"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestFindRunEqualsReadingEachRun(t *testing.T) {
	rng := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	for range 20_000 {
		// The runs are arbitrary bytes. Those of two bytes are rare in some sketches, and common in others.
		s, rarity := sparse(), 1+rng.IntN(20)
		for range rng.IntN(100) {
			b := byte(rng.IntN(256))
			if b&(valueFlag|longZeroFlag) == longZeroFlag && rng.IntN(rarity) > 0 {
				b &^= longZeroFlag
			}
			s = append(s, b)
		}
		register := rng.IntN(registers) >> rng.IntN(8)

		wantAt, wantBefore, wantFirst := headerSize, headerSize, 0
		for wantAt < len(s) {
			r := readRun(s[wantAt:])
			if register < wantFirst+r.length {
				break
			}
			wantAt, wantBefore, wantFirst = wantAt+r.size, wantAt, wantFirst+r.length
		}

		at, before, first := s.findRun(register)
		if at != wantAt || before != wantBefore || first != wantFirst {
			t.Fatalf("register %d of %x: got %d, %d, %d, want %d, %d, %d", register, []byte(s), at, before, first, wantAt, wantBefore, wantFirst)
		}
	}
}
