package bufpool

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// Buffers in use never share memory, whatever was put back.
func TestBuffersKeepTheirBytes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	var held [8][]byte
	for range 2000 {
		i, n := r.IntN(len(held)), r.IntN(1<<r.IntN(16)+1)
		if bytes.Count(held[i], []byte{byte(i)}) != len(held[i]) {
			t.Fatalf("buffer %d was overwritten", i)
		}
		if r.IntN(3) == 0 {
			Put(held[i])
			Put(make([]byte, n))
			held[i] = Get(n)
		}
		b := Grow(held[i], n)
		if len(b) != len(held[i]) || cap(b)-len(b) < n {
			t.Fatalf("%d bytes grown by %d: length %d, capacity %d", len(held[i]), n, len(b), cap(b))
		}
		held[i] = append(b, bytes.Repeat([]byte{byte(i)}, n)...)
	}
}

func TestCapacities(t *testing.T) {
	for n, want := range map[int]int{0: 512, 512: 512, 513: 1024, 4 << 20: 4 << 20, 4<<20 + 1: 4<<20 + 1} {
		b := Get(n)
		if len(b) != 0 || cap(b) != want {
			t.Errorf("Get(%d): length %d, capacity %d", n, len(b), cap(b))
		}
		Put(b)
	}
}
