package insight

import (
	"testing"
	"time"
)

func TestStreak(t *testing.T) {
	var s Streak
	for i, step := range []struct {
		outcome Outcome
		want    time.Duration
	}{{Accepted, 0}, {Down, 1}, {Unreachable, 2}, {Unknown, 1}, {Unknown, 2}, {Down, 1}, {Standby, 0}, {Importing, 0}, {Paused, 1}} {
		began := time.Unix(1, int64(i))
		if got := s.Add(Verdict{Outcome: step.outcome}, began, began.Add(1)).For; got != step.want {
			t.Errorf("step %d: %v, want %v", i, got, step.want)
		}
	}
}

func TestSustainedRate(t *testing.T) {
	for name, c := range map[string]struct {
		totals []uint64
		want   float64
	}{
		"steady":                 {[]uint64{100, 130, 190, 250}, 30},
		"a burst in two windows": {[]uint64{0, 0, 5000, 9000}, 0},
		"too short":              {[]uint64{0, 60, 120}, 0},
		"over":                   {[]uint64{0, 60, 120, 180, 180}, 0},
		"a reset":                {[]uint64{0, 60, 120, 180, 5}, 0},
	} {
		var r SustainedRate
		var got float64
		for i, total := range c.totals {
			got = r.Add(total, time.Unix(int64(60*i), 0))
		}
		if got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
