package standby

import "time"

// Mirror is the last status of the mirror that fills a standby's bucket.
type Mirror struct {
	AsOf time.Time                         // the bucket has every write from before
	Lag  func(now time.Time) time.Duration // keeps growing while the mirror is silent
}

// lag estimates the span of writes that a node lacks. The age of the last entry alone cannot tell an idle source from
// an outage.
type lag struct {
	written, applied time.Time // of the last entry
	stalled          time.Time // since when the node cannot follow; zero: it can
	mirror           Mirror
}

// at takes the time of the last entry under the shard's pointer.
func (l lag) at(now, newest time.Time) time.Duration {
	d := l.applied.Sub(l.written)
	if l.mirror.Lag != nil {
		if l.mirror.AsOf.After(l.applied) && !newest.After(l.written) {
			d = 0 // the node has caught up with a source that is idle
		}
		d = max(d, min(l.mirror.Lag(now), now.Sub(newest)))
	} else if !newest.IsZero() {
		d = max(d, now.Sub(newest))
	}
	if !l.stalled.IsZero() {
		d = max(d, now.Sub(l.stalled))
	}
	return max(0, d)
}

// Mirrored takes the mirror's latest status.
func (t *Tracker) Mirrored(m Mirror) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lag.mirror = m
}
