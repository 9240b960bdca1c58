package health

import (
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
)

// Follow makes this check the successor of another, so that conditions keep their start.
func (f *Facts) Follow(last wire.Health) { f.Previous, f.Pending = last.Conditions, last.Pending }

// history is what the last check found.
type history struct {
	reported, pending []wire.Condition
}

func same(a, b wire.Condition) bool {
	return a.Code == b.Code && a.Cluster == b.Cluster && a.Machine == b.Machine && a.Part == b.Part
}

// since returns from when a condition has had at least some severity.
func (h history) since(c wire.Condition, least wire.Severity, now time.Time) time.Time {
	for _, earlier := range [][]wire.Condition{h.reported, h.pending} {
		for _, p := range earlier {
			if same(p, c) && p.Severity.Compare(least) >= 0 && !p.Since.IsZero() && p.Since.Before(now) {
				now = p.Since
			}
		}
	}
	return now
}

// lasted reports whether a condition has had its severity for some time. Without a record of pending conditions,
// nothing counts that time, and waiting would hide the condition for good.
func (h history) lasted(c wire.Condition, d time.Duration, now time.Time) bool {
	return h.pending == nil || now.Sub(h.since(c, c.Severity, now)) >= d ||
		slices.ContainsFunc(h.reported, func(p wire.Condition) bool { return same(p, c) && p.Severity.Compare(c.Severity) >= 0 })
}

// record reports a condition at the first of the levels that has lasted long enough. Those before it are pending.
func (s subject) record(c wire.Condition, levels []condition.Level) {
	for _, level := range levels {
		if c.Severity = wire.Severity(level.Severity); s.past.lasted(c, level.For, s.now()) {
			c.Since = s.past.since(c, unknown, s.now())
			s.health.Conditions = append(s.health.Conditions, c)
			s.explain(c)
			return
		}
		c.Since = s.past.since(c, c.Severity, s.now())
		s.health.Pending = append(s.health.Pending, c)
	}
}
