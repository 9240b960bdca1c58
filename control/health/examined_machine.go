package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

// Directory is a folder on this machine.
type Directory struct {
	Path, For  string
	Err        error
	Unusable   error // why no user could write to it
	Free, Need int64
}

func (d Directory) check(s subject) {
	text := fmt.Sprintf("%s, for %s, has %s free", d.Path, d.For, size(d.Free))
	switch {
	case d.Unusable != nil:
		s.advise(condition.DiskSpace, warning, fmt.Sprintf("%s, for %s: %v", d.Path, d.For, d.Unusable), "Make it a writable directory.")
	case d.Err != nil:
		s.unchecked(fmt.Sprintf("%s, for %s: %v", d.Path, d.For, d.Err), "Specify a directory that exists on this machine.")
	case d.Free < d.Need:
		s.advise(condition.DiskSpace, warning, text+" and may need "+size(d.Need), "Free up space, or use a larger disk.")
	default:
		s.pass("%s", text)
	}
}

// Clock is one reading of another machine's clock.
type Clock struct {
	Of              string
	Asked, Answered time.Time     // by this machine's
	Said            time.Time     // zero: it did not tell
	Step            time.Duration // that Said is cut to
}

// offset is how far the clock is ahead at least, or behind if negative. A slow answer
// makes a reading vague, never wrong.
func (c Clock) offset() time.Duration {
	return wallclock.OffsetOf(c.Said, c.Step, c.Asked, c.Answered, c.Answered).Certain()
}

// Clocks are all readings.
type Clocks []Clock

func (all Clocks) check(s subject) {
	before := s.count()
	all = slices.DeleteFunc(slices.Clone(all), func(c Clock) bool { return c.Said.IsZero() })
	if len(all) == 0 {
		s.unchecked("no other clock could be read", "Run doctor again when etcd or object storage is available.")
	}
	for _, c := range all {
		level, way, off := warning, "ahead of", c.offset()
		if off < 0 {
			way = "behind"
		}
		if off.Abs() >= condition.ClockFarOff {
			level = critical
		}
		if off.Abs() > condition.ReviewedClockOff {
			s.advise(condition.ClockSkew, level, fmt.Sprintf("the clock of %s is %s %s this machine's", c.Of, roughly(off.Abs()), way),
				"Run NTP on both machines. Key expiry, point-in-time recovery, certificates and S3 request signatures depend on the clock.")
		}
	}
	s.passSince(before, "%d read, none differs from this machine's by more than %v", len(all), condition.ReviewedClockOff)
}
