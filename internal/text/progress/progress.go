// Package progress estimates the time that a job has left, and words its progress in the same way for all jobs.
//
// It reads no clock and does no I/O. The caller reports the share that is done, with the time of that observation.
package progress

import (
	"fmt"
	"time"
)

const (
	// warmUp is how long a job is observed before its pace says anything.
	warmUp = 2 * time.Second
	// window is the least time over which the pace is measured, once the job has run that long. The most is about twice that.
	window = time.Minute
)

// Share is done divided by total, from 0 to 1. It is 0 if the total is not known.
func Share[N int | int64 | uint64](done, total N) float64 {
	if total <= 0 || done <= 0 {
		return 0
	}
	return min(float64(done)/float64(total), 1)
}

// Estimator derives the time left from a job's recent pace. The zero value is ready, and is for one goroutine.
//
// The first observation is the baseline, so work that a resumed job did earlier does not count as speed.
type Estimator struct {
	from observation // the pace is measured from here
	next observation // replaces from, once it is a window old
	last observation
}

type observation struct {
	at    time.Time
	share float64
}

// Observe notes the share that is done at a time, from 0 to 1.
func (e *Estimator) Observe(now time.Time, share float64) Status {
	seen := observation{now, min(max(share, 0), 1)}
	if e.last.at.IsZero() || seen.share < e.last.share {
		// The job has begun, or begun again.
		e.from = seen
		e.next = seen
	}
	e.last = seen
	if now.Sub(e.next.at) >= window {
		e.from = e.next
		e.next = seen
	}

	status := Status{Share: seen.share}
	elapsed := now.Sub(e.from.at)
	gained := seen.share - e.from.share
	if elapsed < warmUp || gained <= 0 {
		return status
	}
	// A job that has almost stalled would overflow a Duration.
	left := float64(elapsed) * (1 - seen.share) / gained
	if left < float64(100*24*time.Hour) {
		status.Left = time.Duration(left)
	}
	return status
}

// Status is how far a job is.
type Status struct {
	Share float64       // from 0 to 1
	Left  time.Duration // 0: not known, or nothing is left
}

// Percent is the share, rounded down.
func (s Status) Percent() int {
	const tolerance = 1e-9 // 0.29 is stored as a little less
	return int(100*s.Share + tolerance)
}

// String is "42%, about 3m left", or "42%" while the time is not known.
func (s Status) String() string { return fmt.Sprintf("%d%%%s", s.Percent(), s.Suffix()) }

// Suffix is ", about 3m left", or "" while the time is not known. The time is rounded up, to a precision that an estimate has.
func (s Status) Suffix() string {
	if s.Left <= 0 {
		return ""
	}
	return ", about " + rounded(s.Left) + " left"
}

func rounded(d time.Duration) string {
	up := func(step time.Duration) time.Duration { return (d + step - 1) / step * step }
	switch {
	case d <= 10*time.Second:
		return fmt.Sprintf("%ds", up(time.Second)/time.Second)
	case d <= 90*time.Second:
		return fmt.Sprintf("%ds", up(5*time.Second)/time.Second)
	case d <= 90*time.Minute:
		return fmt.Sprintf("%dm", up(time.Minute)/time.Minute)
	}
	minutes := up(10*time.Minute) / time.Minute
	return fmt.Sprintf("%dh%02dm", minutes/60, minutes%60)
}
