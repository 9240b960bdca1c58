package health

import (
	"time"

	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

// Clocks returns the clocks that have been read. The bucket counts once, however many machines have read it.
func (in *Installation) Clocks() (all []wallclock.Reading) {
	bucket := in.BucketClock
	for _, m := range in.Machines {
		if m.Clock == nil {
			continue
		}
		all = append(all, wallclock.Reading{Name: m.Name, Offset: *m.Clock})
		if v := m.Vitals; v != nil && v.BucketClock != nil {
			if o := m.Clock.Plus(*v.BucketClock); bucket == nil || o.Max-o.Min < bucket.Max-bucket.Min {
				bucket = &o
			}
		}
	}
	if bucket != nil {
		all = append(all, wallclock.Reading{Offset: *bucket})
	}
	return all
}

// correction is what the checking machine must add to its own time, if its clock is outvoted. Otherwise that clock
// would make every mirror look silent, and every certificate expired.
func (in *Installation) correction() time.Duration {
	if in != nil {
		if s := wallclock.SkewOf(wallclock.Offset{}, in.Clocks()); s.Outvoted() {
			return -s.By
		}
	}
	return 0
}
