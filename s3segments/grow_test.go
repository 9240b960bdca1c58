package s3segments

import "testing"

func TestGrowthLimit(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct{ size, maxSize, want int64 }{
		"one round of parts": {8 * mib, 512 * mib, 30 * mib},
		"not allowed":        {8 * mib, 0, 8 * mib},
		"the caller's limit": {8 * mib, 16 * mib, 16 * mib},
		"small segments":     {mib, 32 * mib, 4 * mib},
		"large segments":     {64 * mib, 512 * mib, 64 * mib},
	} {
		if got := growthLimit(c.size, c.maxSize); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
