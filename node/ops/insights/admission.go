package insights

import (
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

// admission follows how the node treats clients over time.
type admission struct {
	admits, writes insight.Streak
	failures       insight.SustainedRate
}

// checkAdmission checks whether a client and its write would be accepted, and records the result in v.
func (c *Collector) checkAdmission(v *insight.Vitals) {
	admits, writes, failures := c.env.Admission(engineWithin)
	c.mu.Lock()
	defer c.mu.Unlock()
	a, now := &c.admission, time.Now()
	v.Admits, v.Writes = a.admits.Add(admits, now, now), a.writes.Add(writes, now, now)
	if writes.Outcome == insight.NoPrimary { // the time as a replica is no part of a later refusal
		a.writes = insight.Streak{}
	}
	if v.Admits.For >= insight.RateWindow { // these refusals are reported as such, and must not outlast their cause
		a.failures = insight.SustainedRate{}
	}
	v.FailuresPerMinute = a.failures.Add(failures, now)
}
