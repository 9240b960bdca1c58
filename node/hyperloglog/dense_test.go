package hyperloglog

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestDenseConversionsEqualSingleRegisters(t *testing.T) {
	for name, impl := range map[string]struct {
		add  func(*Registers, *denseRegisters)
		pack func(*denseRegisters, *Registers)
	}{"fastest": {addDense, packDense}, "portable": {addDensePortable, packDensePortable}} {
		r := rand.New(rand.NewPCG(1, 2))
		for range 5 {
			var values, got, union Registers
			dense := make(Sketch, denseSize)
			for i := range values {
				values[i], got[i] = uint8(r.IntN(registerMax+1)), uint8(r.IntN(registerMax+1))
				union[i] = max(values[i], got[i])
				dense.setDense(i, values[i])
			}
			if impl.add(&got, dense.denseRegisters()); got != union {
				t.Fatalf("%s: the union is wrong", name)
			}
			packed := Sketch(bytes.Repeat([]byte{0xff}, denseSize+32))
			want := bytes.Clone(packed)
			copy(want[headerSize:], dense[headerSize:])
			if impl.pack(packed.denseRegisters(), &values); !bytes.Equal(packed, want) {
				t.Fatalf("%s: the packed registers, or the bytes around them, are wrong", name)
			}
		}
	}
}
