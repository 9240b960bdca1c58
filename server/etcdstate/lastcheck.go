package etcdstate

import (
	"context"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// LastCheck is what the supervisor's latest check has read from etcd. Periodic tasks use it to find that they have
// nothing to do. They never act on it: a task that finds work reads etcd itself.
type LastCheck struct {
	At     time.Time
	View   roster.View
	Health member.Health
}

// Recent is false for nil, and once the next check is late.
func (c *LastCheck) Recent() bool { return c != nil && time.Since(c.At) < timing.Tick*3/2 }

// SpaceIsFine reports that the member needs no maintenance.
func (c *LastCheck) SpaceIsFine() bool { return c.Recent() && !c.Health.Full && !c.Health.Fragmented() }

// Follows reports that another member leads.
func (c *LastCheck) Follows() bool { return c.Recent() && !c.Health.Leader }

// MembersAreSettled reports that this machine has no change of the membership to make, and no later generation to join.
func (c *LastCheck) MembersAreSettled(ctx context.Context, survey func(context.Context, roster.View) roster.Survey) bool {
	if !c.Recent() || !c.Health.Leader {
		return c.Recent()
	}
	if len(c.View.Members) < min(len(c.View.Machines), roster.Voters) || slices.ContainsFunc(c.View.Machines, func(m roster.Machine) bool { return m.Removing }) {
		return false // a change is likely, and a second survey would wait for a lost machine again
	}
	s := survey(ctx, c.View)
	for _, other := range s.Statuses {
		if !other.View.Same(c.View) {
			return false
		}
	}
	return roster.Plan(s) == roster.Step{}
}
