package reconcile

import (
	"errors"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/s3segments/bucketclock"
)

// ErrClock is why a control plane issues and deletes nothing while its clock is outvoted or unchecked.
var ErrClock = errors.New("waiting for a correct clock on the control plane's machine: see `redoubt status`")

// futureMargin is how far ahead a stored time must be to count as written by a wrong clock.
const futureMargin = 10 * time.Minute

func (d *Driver) believesClock() bool { return d.cfg.Clock.Verdict().Believed() }

// mayExpire reports whether snapshots may be deleted for their age. That cannot be undone, so a single witness that is
// far behind prevents it. A sole server that boots with a wrong clock has no second one.
func (d *Driver) mayExpire() bool {
	verdict, skew := d.cfg.Clock.Status()
	return verdict.Believed() && skew.By <= bucketclock.MaxAhead
}

// renewalDue reports whether a certificate is expiring, by a clock that is believed.
func (d *decider) renewalDue(t *fleet.TLS) bool {
	return d.in.Clock.Believed() && expiring(t, d.in.Now)
}

// pastSnapshots leaves out those that are dated in the future, which would suspend the schedule until that date.
func (d *decider) pastSnapshots() []Snapshot {
	return slices.DeleteFunc(slices.Clone(d.in.Snapshots), func(s Snapshot) bool { return s.Status.CreatedAt.Sub(d.in.Now) > futureMargin })
}
