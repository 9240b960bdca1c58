package memlimit

import "testing"

func TestMemTotal(t *testing.T) {
	for text, want := range map[string]int64{
		"MemTotal:       24034232 kB\nMemFree:  1 kB\n": 24034232 << 10,
		"MemFree: 1 kB\nMemTotal: 8 kB":                 8 << 10,
		"MemTotal: much kB\n":                           0,
		"MemTotal:\n":                                   0,
		"":                                              0,
	} {
		if got := memoryField([]byte(text), "MemTotal:"); got != want {
			t.Errorf("%q: %d, want %d", text, got, want)
		}
	}
	if got := Available(); got < 64<<20 {
		t.Errorf("this machine has %d bytes of memory", got)
	}
}

func TestHeapLimit(t *testing.T) {
	const limit = 64 << 20 // steps of 1 MiB
	for _, c := range []struct{ limit, arenas, want int64 }{
		{limit, 0, limit},
		{limit, 1, limit - 1<<20},
		{limit, 16 << 20, 48 << 20},
		{limit, 48 << 20, 16 << 20},
		{limit, 60 << 20, 16 << 20}, // the heap keeps a quarter
		{limit, 1 << 40, 16 << 20},
		{10, 5, 10},
	} {
		if got := heapLimit(c.limit, c.arenas); got != c.want {
			t.Errorf("%d bytes with %d in arenas: %d for the heap, want %d", c.limit, c.arenas, got, c.want)
		}
	}
}
