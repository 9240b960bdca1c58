package stats

import (
	"math/bits"
	"time"
)

// A histogram counts durations in buckets whose width is a sixteenth of their
// power of two, from 1024 ns on: what is shorter is in the first.
type histogram struct {
	counts [octaves * subBuckets]uint64
	n      uint64
}

const (
	octaves    = 30 // up to 1024 ns * 2^30, 18 minutes
	subBuckets = 16
	shortest   = 1024 * time.Nanosecond
)

func bucketOf(d time.Duration) int {
	if d < shortest {
		return 0
	}
	octave := bits.Len64(uint64(d)) - bits.Len64(uint64(shortest))
	if octave >= octaves {
		return octaves*subBuckets - 1
	}
	return octave*subBuckets + int((d>>octave-shortest)/(shortest/subBuckets))
}

// upTo is where a bucket ends.
func upTo(bucket int) time.Duration {
	octave, sub := bucket/subBuckets, bucket%subBuckets
	return shortest<<octave + time.Duration(sub+1)*(shortest<<octave/subBuckets)
}

func (h *histogram) add(d time.Duration) {
	h.counts[bucketOf(d)]++
	h.n++
}

// percentile is a duration that p percent of all are not above.
func (h *histogram) percentile(p float64) time.Duration {
	want, seen := p/100*float64(h.n), uint64(0)
	for i, n := range &h.counts {
		if seen += n; n > 0 && float64(seen) >= want {
			return upTo(i)
		}
	}
	return 0
}

// cumulative calls fn for each power of two above which there are fewer than
// above the one before, with the number of durations that are not above it.
func (h *histogram) cumulative(fn func(limit time.Duration, n uint64)) {
	seen := uint64(0)
	for octave := range octaves {
		before := seen
		for _, n := range h.counts[octave*subBuckets : (octave+1)*subBuckets] {
			seen += n
		}
		if seen > before {
			fn(shortest<<(octave+1), seen)
		}
	}
}

// Timings count durations. The zero value is empty.
type Timings struct{ h histogram }

// Add counts one.
func (t *Timings) Add(d time.Duration) { t.h.add(d) }

// Since returns two percentiles, in seconds, of what was counted after an earlier copy; 0: nothing was.
func (t *Timings) Since(before *Timings) (p50, p99 float64) {
	var h histogram
	for i, n := range t.h.counts {
		h.counts[i] = n - min(n, before.h.counts[i]) // CONFIG RESETSTAT sets them back
		h.n += h.counts[i]
	}
	return h.percentile(50).Seconds(), h.percentile(99).Seconds()
}
