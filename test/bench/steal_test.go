package main

import (
	"strings"
	"testing"
	"time"
)

func TestParseTicks(t *testing.T) {
	for stat, want := range map[string]ticks{
		"cpu  10 1 20 300 4 0 5 60 7 0\ncpu0 1 2 3": {all: 400, stolen: 60, idle: 304},
		"cpu  10 1 20 300\ncpu0 1 2 3 4":            {},
		"":                                          {},
	} {
		if got := parseTicks(stat); got != want {
			t.Errorf("%q: %v, want %v", stat, got, want)
		}
	}
}

func TestBusy(t *testing.T) {
	if got := (ticks{all: 600, idle: 350}).busySince(ticks{all: 400, idle: 300}); got != 0.75 {
		t.Errorf("%v, want 0.75", got)
	}
}

func TestDisturbedMeasurementsAreRepeated(t *testing.T) {
	for _, c := range []struct {
		left time.Duration
		want float64 // the measurement that counts
		says string
	}{
		{time.Hour, 3, "repeated because CPU steal exceeded 5 %: 2."},
		{0, 1, "in 1 of the 1 measurements used"},
	} {
		var now ticks
		r := referee{left: c.left}
		stolen, n := []uint64{40, 6, 5}, 0
		got, err := r.take(func() ticks { return now }, func() (sample, error) {
			now = ticks{all: now.all + 100, stolen: now.stolen + stolen[n]}
			n++
			return sample{Ops: float64(n)}, nil
		})
		var report strings.Builder
		r.write(&report)
		if err != nil || got.Ops != c.want || !strings.Contains(report.String(), c.says) {
			t.Errorf("with %v left: measurement %v (%v), want %v; report %q", c.left, got.Ops, err, c.want, report.String())
		}
	}
}
