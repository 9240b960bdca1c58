package server

import (
	"context"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/server/member"
	"github.com/redoubtdb/redoubt/internal/server/roster"
	"github.com/redoubtdb/redoubt/internal/server/timing"
)

// lastCheck is what the supervisor's latest check has read from etcd. Periodic tasks use it to find that they have
// nothing to do. They never act on it: a task that finds work reads etcd itself.
type lastCheck struct {
	at     time.Time
	view   roster.View
	health member.Health
}

// recent is false for nil, and once the next check is late.
func (c *lastCheck) recent() bool { return c != nil && time.Since(c.at) < timing.Tick*3/2 }

// spaceIsFine reports that the member needs no maintenance.
func (c *lastCheck) spaceIsFine() bool { return c.recent() && !c.health.Full && !c.health.Fragmented() }

// follows reports that another member leads.
func (c *lastCheck) follows() bool { return c.recent() && !c.health.Leader }

// membersAreSettled reports that this machine has no change of the membership to make, and no later generation to join.
func (c *lastCheck) membersAreSettled(ctx context.Context, survey func(context.Context, roster.View) roster.Survey) bool {
	if !c.recent() || !c.health.Leader {
		return c.recent()
	}
	if len(c.view.Members) < min(len(c.view.Machines), roster.Voters) || slices.ContainsFunc(c.view.Machines, func(m roster.Machine) bool { return m.Removing }) {
		return false // a change is likely, and a second survey would wait for a lost machine again
	}
	s := survey(ctx, c.view)
	for _, other := range s.Statuses {
		if !other.View.Same(c.view) {
			return false
		}
	}
	return roster.Plan(s) == roster.Step{}
}

// recentHealth is memberHealth for a report.
func (s *supervisor) recentHealth(ctx context.Context) (member.Health, error) {
	if last := s.checked.Load(); last.recent() {
		return last.health, nil
	}
	return memberHealth(ctx, s.local)
}

// survey is that of peer.Client, without a request to this machine.
func (s *supervisor) survey(ctx context.Context, v roster.View) roster.Survey {
	others := slices.DeleteFunc(slices.Clone(v.Machines), func(m roster.Machine) bool { return m.ID == s.self.ID })
	found, _ := s.peers.Survey(ctx, roster.View{Machines: others})
	if found.View = v; len(others) < len(v.Machines) {
		found.Statuses[s.self.ID] = *s.status.Load()
	}
	return found
}
