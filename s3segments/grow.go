package s3segments

import "time"

const (
	// mostGrowth is by what factor a segment may exceed SealerConfig.Size while the Sealer is behind.
	mostGrowth = 4
	// largestGrown keeps a segment within the parts that go up at once, with its last entry and its filter.
	largestGrown = partsInFlight*minPartSize - 2<<20
	// grownTime is how long a grown segment should take. Writers get no room meanwhile, so it is well below
	// hedgeAfter, and segments on a slow link do not grow at all.
	grownTime = patience / 3
)

// growthLimit is how large segments of some size may grow, if the caller allows maxSize.
func growthLimit(size, maxSize int64) int64 {
	return max(size, min(mostGrowth*size, maxSize, largestGrown))
}

// sizeAfter is the size at which the next segment ends, after one of so many bytes was stored in the given time.
func (l limits) sizeAfter(bytes int64, took time.Duration) int64 {
	inTime := float64(bytes) * grownTime.Seconds() / max(took, time.Nanosecond).Seconds()
	return max(l.size, int64(min(inTime, float64(l.grown))))
}
