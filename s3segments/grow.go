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

	// After a grown segment or an upload in parts has failed, the Sealer does without both for a while. A rejection
	// comes from the store's features or its policy, which seldom change. Another failure may be chance.
	plainAfterRejection = time.Hour
	plainAfterFailure   = time.Minute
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

// failedUpload describes the upload of a segment after it has used up its attempts.
type failedUpload struct {
	grown, inParts bool
	rejected       bool // its last request was
	mayBeStored    bool // by any request for this segment so far
}

// fallback decides how sealing continues: whether the segment is built again at the ordinary size, and for how long
// uploads are plain, which is of ordinary segments and in one request each.
func (u failedUpload) fallback() (rebuild bool, plainFor time.Duration) {
	// A shorter segment has another key. If this one appeared too, two objects of one epoch would claim the same entries.
	rebuild = u.grown && !u.mayBeStored

	switch {
	case !rebuild && !u.inParts:
		// Nothing simpler is left to try, so the size was not the cause, or it is one request that is too large.
		// The backlog of an outage needs growth, and the large request needs parts.
		return false, 0
	case u.rejected:
		return rebuild, plainAfterRejection
	}
	return rebuild, plainAfterFailure
}
