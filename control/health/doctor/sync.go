package doctor

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// enoughSyncs is the number of syncs from which a single slow one is treated as an outlier.
const enoughSyncs = 10

// SyncTime is health.Member.Sync: the p99 of the syncs between two readings of a member's metrics. etcd's histogram counts
// from its start, so on its own it hides a disk that has just become slow and blames one that has recovered.
func SyncTime(before, after string) time.Duration {
	_, old := syncHistogram(before)
	bounds, counts := syncHistogram(after)
	if len(counts) == 0 || len(old) != len(counts) {
		return 0
	}
	for i := range counts {
		if counts[i] -= old[i]; counts[i] < 0 {
			return 0 // the member has restarted
		}
	}
	total := counts[len(counts)-1]
	rank := math.Ceil(0.99 * total)
	if total >= enoughSyncs {
		rank = min(rank, total-1)
	}
	for i, count := range counts {
		if count > 0 && count >= rank && bounds[i] > 0 {
			return time.Duration(min(bounds[i], 60) * float64(time.Second))
		}
	}
	return 0
}

// syncHistogram returns the buckets' bounds, which rise to +Inf, and their cumulative counts.
func syncHistogram(metrics string) (bounds, counts []float64) {
	for line := range strings.Lines(metrics) {
		var bound, count float64
		if n, _ := fmt.Sscanf(line, `etcd_disk_wal_fsync_duration_seconds_bucket{le="%g"} %g`, &bound, &count); n == 2 {
			bounds, counts = append(bounds, bound), append(counts, count)
		}
	}
	return bounds, counts
}
