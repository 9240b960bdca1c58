package verdict

import "time"

const (
	// settle is how long after its start a node begins no round that was not requested.
	settle = 10 * time.Minute
	// firstRetry follows a void round, unless the interval is shorter. The wait doubles with each further one.
	firstRetry = 30 * time.Second
	// recheck follows a round that found a difference.
	recheck = time.Hour
)

// Due reports whether a primary whose process started at some time should begin a round.
func (r Record) Due(now, started time.Time, interval time.Duration) bool {
	switch {
	case interval == 0 || now.Sub(started) < min(interval, settle):
		return false
	case r.Began.After(now): // by another clock
		return true
	case r.Failures > 0:
		return now.Sub(r.Ended) >= min(min(interval, firstRetry)<<min(r.Failures-1, 9), max(interval, firstRetry))
	case r.Last.Differs():
		return now.Sub(r.Ended) >= min(interval, recheck)
	}
	return now.Sub(r.Began) >= interval
}

// Overdue reports whether no round has found all parties equal for two intervals, and for at least an hour.
func (r Record) Overdue(now time.Time) bool {
	last := r.Verified
	if last.IsZero() {
		last = r.Since
	}
	return r.Interval > 0 && !last.IsZero() && now.Sub(last) > max(2*r.Interval, time.Hour)
}

// Finish records a round, which has either a verdict or a reason why it is void.
func (r *Record) Finish(began, now time.Time, served int64, v *Verdict, void error) {
	r.Pass, r.Began, r.Ended, r.Served = nil, began, now, served
	if r.Agreed = nil; void != nil {
		if v != nil && !v.Differs() {
			r.Agreed = v.Nodes
		}
		r.Void, r.Failures = void.Error(), r.Failures+1
		return
	}
	r.Last, r.Void, r.Failures, r.Rounds = v, "", 0, r.Rounds+1
	if v.Differs() {
		r.Differences++
	} else {
		r.Verified, r.VerifiedSeq, r.VerifiedSnapshot = v.Time, v.Seq, v.Storage.Snapshot
	}
}
