package metrics

import (
	"time"

	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// registerVerification registers what a node knows of the verification of its shard's memory.
func registerVerification(record func() verdict.Record, read readings) {
	read.gauge("verify_age_seconds", "Time since the shard's memory and storage were last found equal; -1 if they never were.", func() float64 {
		if at := record().Verified; !at.IsZero() {
			return time.Since(at).Seconds()
		}
		return -1
	})
	read.flag("verify_overdue", "1 if the shard's memory has not been verified for twice verify-interval.", func() bool { return record().Overdue(time.Now()) })
	read.flag("verify_primary_differs", "1 if the last verification found a difference in which the primary may be wrong.", func() bool { return record().Last.NeedsOperator() })
	read.counter("verify_differences_total", "Verifications of the shard that found a difference.", func() uint64 { return record().Differences })
}
