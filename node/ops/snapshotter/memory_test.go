package snapshotter

import "testing"

func TestExceedsFree(t *testing.T) {
	const free = memoryMargin + 100
	for _, c := range []struct {
		child, growth int64
		want          bool
	}{{100, 0, false}, {101, 0, true}, {60, 41, true}, {110, -10, false}, {0, 200, false}} {
		if got := exceedsFree(c.child, c.growth, free); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
