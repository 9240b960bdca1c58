package bitmap

import (
	"bytes"
	"math/bits"
	"math/rand/v2"
	"testing"
)

func TestOperationsEqualBytewiseOnes(t *testing.T) {
	t.Run("vector", testOperations)
	vector = kernels{}
	t.Cleanup(func() { vector = vectorKernels() })
	t.Run("portable", testOperations)
}

func testOperations(t *testing.T) {
	source := rand.NewChaCha8([32]byte{})
	r := rand.New(source)
	random := func(n int) []byte { // at any alignment
		b := make([]byte, n+r.IntN(32))
		source.Read(b)
		return b[len(b)-n:]
	}
	sizes := []int{maxStep - 1, maxStep, 2*maxStep + blockSize + 9}
	for n := range 4 * blockSize {
		sizes = append(sizes, n)
	}
	for _, n := range sizes {
		src := random(n)
		for _, op := range []struct {
			name  string
			apply func(dst, src []byte)
			want  func(a, b byte) byte
		}{
			{"And", And, func(a, b byte) byte { return a & b }},
			{"Or", Or, func(a, b byte) byte { return a | b }},
			{"Xor", Xor, func(a, b byte) byte { return a ^ b }},
			{"Not", func(dst, _ []byte) { Not(dst) }, func(a, _ byte) byte { return ^a }},
		} {
			padded := append(bytes.Clone(src), make([]byte, r.IntN(2)*r.IntN(100))...)
			got := random(len(padded) + blockSize) // the last block must not change
			want := bytes.Clone(got)
			for i, b := range padded {
				want[i] = op.want(want[i], b)
			}
			if op.apply(got[:len(padded)], src); !bytes.Equal(got, want) {
				t.Fatalf("%s of %d and %d bytes is wrong", op.name, len(padded), n)
			}
		}
		for _, s := range [][]byte{src, bytes.Repeat([]byte{0xff}, n)} {
			var want int64
			for _, b := range s {
				want += int64(bits.OnesCount8(b))
			}
			if got := Count(s); got != want {
				t.Fatalf("Count of %d bytes is %d, want %d", n, got, want)
			}
		}
	}
}

func TestRun(t *testing.T) {
	for _, b := range []byte{0, 0xff} {
		for n := range 2000 {
			s := bytes.Repeat([]byte{b}, 2100)
			s[n] ^= 1 << (n % 8)
			if ended, whole := Run(s, b), Run(s[:n], b); ended != n || whole != n {
				t.Fatalf("a run of %d times %#x: got %d, and %d if nothing follows", n, b, ended, whole)
			}
		}
	}
}
