package large

import (
	"bytes"
	"hash/crc32"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/golang/snappy"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// text is n bytes that compress, with runs in them; or not.
func text(n int, compressible bool) []byte {
	rng := rand.New(rand.NewPCG(1, uint64(n)))
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	for i := 0; compressible && i+600 < n; i += 1000 {
		copy(b[i:i+300], bytes.Repeat([]byte{byte(i)}, 300))
		copy(b[i+300:i+600], b[i/2:])
	}
	return b
}

func TestEqualsTheUsual(t *testing.T) {
	table := crc32.MakeTable(crc32.Castagnoli)
	for _, n := range []int{0, 1, piece, piece + 1, From, 3*From + 7} {
		for _, compressible := range []bool{false, true} {
			b := text(n, compressible)
			if got := Clone(b, n+3); !bytes.Equal(got, b) || cap(got) < n+3 {
				t.Errorf("%d bytes: clone differs, or has room for %d", n, cap(got))
			}
			if got := Append(append([]byte(nil), b...), b); !bytes.Equal(got, append(append([]byte(nil), b...), b...)) {
				t.Errorf("%d bytes: append differs", n)
			}
			if got, want := Checksum(b, table), crc32.Checksum(b, table); got != want {
				t.Errorf("%d bytes: checksum %x, want %x", n, got, want)
			}
			want := snappy.Encode(nil, b)
			got, ok := Compress(b, len(want))
			if !ok || !bytes.Equal(got, want) {
				t.Errorf("%d bytes: compressed to %d, %v; want %d", n, len(got), ok, len(want))
			}
			if _, ok := Compress(b, len(want)-1); ok {
				t.Errorf("%d bytes: took more than was allowed", n)
			}
			if got, err := Decompress(want, n); err != nil || !bytes.Equal(got, b) {
				t.Errorf("%d bytes: decompressed to %d: %v", n, len(got), err)
			}
		}
	}
}

// Memory is as make gives it, whatever pages it is in.
func TestMake(t *testing.T) {
	for _, size := range [][2]int{{0, 0}, {5, 9}, {From - 1, From}, {From, 3*From + 5}, {0, 9 << 20}, {9<<20 + 1, 9<<20 + 1}} {
		b := Make(size[0], size[1])
		if len(b) != size[0] || cap(b) < size[1] || bytes.Count(b, []byte{0}) != len(b) {
			t.Errorf("Make(%d, %d) has %d of %d bytes, not all of them 0", size[0], size[1], len(b), cap(b))
		}
		clear(b[:cap(b)])
	}
}

// What is damaged gives an error or other bytes, and no panic.
func TestDamagedSnappy(t *testing.T) {
	good := snappy.Encode(nil, text(From, true))
	rng := rand.New(rand.NewPCG(1, 2))
	for range 60 {
		b := bytes.Clone(good)
		for range 1 + rng.IntN(3) {
			b[4+rng.IntN(len(b)-4)] ^= byte(1 + rng.IntN(255))
		}
		b = b[:len(b)-rng.IntN(2)*rng.IntN(len(b)/2)]
		want, werr := snappy.Decode(nil, b)
		got, err := Decompress(b, From)
		if (err == nil) != (werr == nil) || !bytes.Equal(got, want) {
			t.Fatalf("%v, snappy says %v", err, werr)
		}
	}
}

// Whoever stops the world does not wait for the end of a copy.
func TestCopyIsInterrupted(t *testing.T) {
	testenv.Measurement(t) // the count depends on the kernel's scheduler
	dst, src := make([]byte, 256*From), make([]byte, 256*From)
	most := 0
	for try := 0; try < 10 && most < 8; try++ {
		began := make(chan struct{})
		var over atomic.Bool
		go func() {
			close(began)
			Copy(dst, src)
			over.Store(true)
		}()
		<-began
		stops := 0
		for ; !over.Load(); stops++ {
			var m runtime.MemStats
			runtime.ReadMemStats(&m) // stops the world
		}
		most = max(most, stops)
	}
	if most < 8 {
		t.Errorf("the world could be stopped %d times while 256 MiB were copied", most)
	}
}

func TestShare(t *testing.T) {
	b := make([]byte, From)
	if kept := Keep(b, 0); Shared(b) || &kept[0] == &b[0] {
		t.Error("what nobody has shared was kept")
	}
	Share(b)
	Share(b)
	if kept := Keep(b, 0); &kept[0] != &b[0] {
		t.Error("what is shared was copied")
	}
	Unshare(b)
	if !Shared(b) {
		t.Error("not shared, and there is a reader left")
	}
	Unshare(b)
	Unshare(b)
	if Shared(b) || Sharing() != 0 {
		t.Error("shared without a reader")
	}
}
