package autosnap

import (
	"testing"
	"time"
)

func TestAllowsRequest(t *testing.T) {
	const day = 24 * time.Hour
	usual := History{day, 2, day}
	for name, c := range map[string]struct {
		History
		age  time.Duration
		size int64
		want bool
	}{
		"too soon":                      {usual, 4 * time.Minute, 100, false},
		"after the interval":            {usual, 5 * time.Minute, 100, true},
		"too soon for its size":         {usual, 19 * time.Minute, 1 << 30, false},
		"large, after its interval":     {usual, 20 * time.Minute, 1 << 30, true},
		"only snapshots retain the log": {History{0, 2, day}, time.Hour, 100, false},
		"a week of snapshots":           {History{day, 7, day}, time.Hour, 100, false},
		"and a week of log":             {History{7 * day, 7, 0}, time.Hour, 100, true},
	} {
		if got := c.AllowsRequest(c.age, c.size); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
