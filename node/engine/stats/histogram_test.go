package stats

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestHistogramBuckets(t *testing.T) {
	last := -1
	for d := time.Duration(1); d < 2*time.Hour; d += d/64 + 1 {
		b := bucketOf(d)
		if b < last || b >= octaves*subBuckets {
			t.Fatalf("%v is in bucket %d, a shorter one in %d", d, b, last)
		}
		if b < octaves*subBuckets-1 && (upTo(b) < d || d > 2*shortest && upTo(b) > d+d/subBuckets+1) {
			t.Fatalf("%v is in the bucket that ends at %v", d, upTo(b))
		}
		last = b
	}
}

// Percentiles are within a bucket's width of those of the sorted durations.
func TestPercentiles(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	h := &histogram{}
	var all []time.Duration
	for range 10_000 {
		d := time.Duration(rng.ExpFloat64() * float64(time.Millisecond))
		h.add(d)
		all = append(all, d)
	}
	slices.Sort(all)
	for _, p := range []float64{50, 99, 99.9} {
		want := all[int(p/100*float64(len(all)))-1]
		if got := h.percentile(p); got < want || got > want+want/8+2*shortest {
			t.Errorf("p%v: %v, want about %v", p, got, want)
		}
	}
	if (&histogram{}).percentile(50) != 0 {
		t.Error("a percentile of nothing")
	}
	sum, last := uint64(0), time.Duration(0)
	h.cumulative(func(limit time.Duration, n uint64) {
		if want := 2 * max(last, shortest); last > 0 && limit < want || n <= sum {
			t.Errorf("%d up to %v after %d up to %v", n, limit, sum, last)
		}
		if below, _ := slices.BinarySearch(all, limit); uint64(below) != n {
			t.Errorf("%d up to %v, there are %d", n, limit, below)
		}
		sum, last = n, limit
	})
	if sum != h.n {
		t.Errorf("%d of %d", sum, h.n)
	}
}
