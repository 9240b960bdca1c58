package lua

import (
	"math/rand/v2"
	"testing"
)

func TestPackedHasTheInstructionsFields(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		want := instruction{opcode(rng.Uint32()), uint8(rng.Uint32()), uint16(rng.Uint32()), int32(rng.Uint32())}
		in := want.packed()
		if got := (instruction{in.op(), in.a(), in.b(), in.c()}); got != want {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	}
}
