package setup

import "testing"

func TestLargeServersKeepAFixedReserve(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	for name, c := range map[string]struct{ total, reserve, want int64 }{
		"a small server":          {2 * gib, memoryReserve, 1536 * mib},
		"a medium server":         {16 * gib, memoryReserve, 12 * gib},
		"a large server":          {67*gib + 1000, memoryReserve, 60 * gib},
		"an earlier installation": {64 * gib, 0, 48 * gib},
	} {
		if got := MemoryForNodes(c.total, c.reserve); got != c.want {
			t.Errorf("%s: got %d MiB, want %d", name, got/mib, c.want/mib)
		}
	}
}
