package progress

import (
	"testing"
	"time"
)

func TestEstimates(t *testing.T) {
	type step struct {
		second int
		share  float64
		want   string
	}
	for name, steps := range map[string][]step{
		"steady":         {{0, 0, "0%"}, {1, 0.01, "1%"}, {25, 0.25, "25%, about 75s left"}, {100, 1, "100%"}},
		"resumed":        {{0, 0.5, "50%"}, {10, 0.75, "75%, about 10s left"}},
		"begun again":    {{0, 0, "0%"}, {10, 0.5, "50%, about 10s left"}, {11, 0, "0%"}, {15, 0.5, "50%, about 4s left"}},
		"slowed down":    {{0, 0, "0%"}, {60, 0.5, "50%, about 60s left"}, {120, 0.625, "62%, about 3m left"}},
		"stalled":        {{0, 0, "0%"}, {60, 0.5, "50%, about 60s left"}, {120, 0.5, "50%"}},
		"almost stalled": {{0, 0, "0%"}, {50, 1e-15, "0%"}},
		"out of range":   {{0, -1, "0%"}, {10, 2, "100%"}},
	} {
		var e Estimator
		for _, s := range steps {
			got := e.Observe(time.Unix(int64(1000+s.second), 0), s.share).String()
			if got != s.want {
				t.Errorf("%s, after %d s: got %q, want %q", name, s.second, got, s.want)
			}
		}
	}
}

func TestTimeIsRoundedUp(t *testing.T) {
	for left, want := range map[time.Duration]string{
		time.Millisecond: "1s", 11 * time.Second: "15s", 91 * time.Second: "2m", time.Hour: "60m", 91 * time.Minute: "1h40m", 2 * time.Hour: "2h00m",
	} {
		if got := rounded(left); got != want {
			t.Errorf("%v: got %q, want %q", left, got, want)
		}
	}
}

func TestShare(t *testing.T) {
	for _, c := range []struct{ done, total, percent int }{{29, 100, 29}, {5, 0, 0}, {7, 5, 100}, {999, 1000, 99}} {
		if got := (Status{Share: Share(c.done, c.total)}).Percent(); got != c.percent {
			t.Errorf("%d of %d: got %d%%, want %d%%", c.done, c.total, got, c.percent)
		}
	}
}
