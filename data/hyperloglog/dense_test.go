package hyperloglog

import (
	"bytes"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestDenseConversionsEqualSingleRegisters(t *testing.T) {
	for name, impl := range map[string]struct {
		add   func(*Registers, *denseRegisters)
		merge func(d, other *denseRegisters)
	}{"fastest": {addDense, mergeDense}, "portable": {addDensePortable, mergeDensePortable}} {
		r := rand.New(rand.NewPCG(testenv.Seed(t, 1), 2))
		for range 5 {
			var ours, theirs, union Registers
			for i := range ours {
				ours[i], theirs[i] = uint8(r.IntN(registerMax+1)), uint8(r.IntN(registerMax+1))
				union[i] = max(ours[i], theirs[i])
			}

			added := ours
			impl.add(&added, guarded(&theirs).denseRegisters())
			if added != union {
				t.Fatalf("%s: the union is wrong", name)
			}

			merged := guarded(&ours)
			impl.merge(merged.denseRegisters(), guarded(&theirs).denseRegisters())
			if !bytes.Equal(merged, guarded(&union)) {
				t.Fatalf("%s: the merged registers, or the bytes around them, are wrong", name)
			}

			packDense(merged.denseRegisters(), &ours)
			if !bytes.Equal(merged, guarded(&ours)) {
				t.Fatal("the packed registers, or the bytes around them, are wrong")
			}
		}
	}
}

// guarded packs the registers one by one, between bytes that must stay as they are.
func guarded(r *Registers) Sketch {
	s := Sketch(bytes.Repeat([]byte{0xa5}, denseSize+32))
	clear(s[headerSize:denseSize])
	for i, value := range r {
		s.setDense(i, value)
	}
	return s
}

func TestCoversPredictsAdd(t *testing.T) {
	r := rand.New(rand.NewPCG(testenv.Seed(t, 1), 2))
	s, _ := New().ToDense()
	for range 100_000 {
		element := strconv.AppendInt(nil, r.Int64N(80_000), 10)
		covered := s.Covers(element)
		if _, changed, _ := s.Add(element, 0); changed == covered {
			t.Fatalf("%s: covered and changed are both %v", element, covered)
		}
	}
}
