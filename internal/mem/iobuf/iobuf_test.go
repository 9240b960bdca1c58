package iobuf

import (
	"bytes"
	"testing"
)

func TestClassesWasteAQuarterAtMost(t *testing.T) {
	last, size := -1, 0
	for n := minSize; n <= MaxSize; n = size + 1 {
		var class int
		class, size = classOf(n)
		if again, same := classOf(size); class <= last || class >= len(pools) || size < n || size > n+n/4 || again != class || same != size {
			t.Fatalf("%d bytes have class %d of %d bytes, after class %d", n, class, size, last)
		}
		last = class
	}
	if size != MaxSize {
		t.Errorf("the last class has %d bytes", size)
	}
}

func TestOnlyBuffersOfAClassAreTaken(t *testing.T) {
	Poison()
	for size, taken := range map[int]bool{minSize / 2: false, minSize: true, 1000: false, 1280: true, 12 << 20: false} {
		b := make([]byte, size)
		if Put(b[:0]); bytes.Contains(b, []byte{0}) == taken {
			t.Errorf("a buffer of %d bytes: taken is not %v", size, taken)
		}
	}
}
