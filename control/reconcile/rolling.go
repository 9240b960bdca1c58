package reconcile

import (
	"cmp"
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
)

// remove stops members that are one too many, and returns all those that are. What
// does not serve goes at once; what serves goes when enough others are ready, one at a
// time; the primary goes after it has handed over.
func (s *shardDecider) remove() []*member {
	excess := len(s.run) - s.wanted
	if excess <= 0 {
		return nil
	}
	victims := s.byUselessness()[:excess]
	for _, v := range victims {
		why := v.why
		if why == "" {
			why = "the shard has more nodes than requested"
		}
		switch {
		case v.leader && v.class != lost:
			if !s.started && !s.upgrading(v, victims) {
				s.handover(v, s.successors(victims), why)
			}
		case s.lingers(v):
			s.pend("node %s redirects its clients before it stops", v.Node)
		case v.serving() && s.started, !s.dispensable(v, victims):
			s.pend("node %s will be removed when the others are ready", v.Node)
		default:
			s.started = s.started || v.serving()
			s.stop(v, why)
		}
	}
	return victims
}

// byUselessness orders members, those first that should go first.
func (s *shardDecider) byUselessness() []*member {
	zone := map[string]int{}
	for _, m := range s.run {
		if m.class == staying {
			zone[m.az]++
		}
	}
	all := slices.Clone(s.run)
	order := func(c class) int { return [...]int{staying: 0, leaving: 1, broken: 2, lost: 3}[c] }
	slices.SortFunc(all, func(a, b *member) int {
		return cmp.Or(
			cmp.Compare(order(b.class), order(a.class)),
			cmp.Compare(b2i(a.leader), b2i(b.leader)),
			cmp.Compare(zone[b.az], zone[a.az]),
			cmp.Compare(b2i(s.ready(a)), b2i(s.ready(b))),
			cmp.Compare(b2i(b.outdated != ""), b2i(a.outdated != "")),
			cmp.Compare(b.number(), a.number()),
		)
	})
	return all
}

// dispensable reports whether a member can go without anything being missed: it does
// not serve; or there is a primary, and either it cannot follow the log, with what it was
// started with, or all that are to stay do.
func (s *shardDecider) dispensable(v *member, victims []*member) bool {
	if v.unfit {
		return !v.serving() || s.relieved(victims)
	}

	stuck := v.current() && !s.ready(v) && !v.node.Indexing
	return !v.serving() || s.led() && (stuck || s.othersReady(v, victims))
}

// upgrading reports whether a member that stays has the engine that the primary has
// and is to have a newer one: it could not read what a newer primary writes.
func (s *shardDecider) upgrading(primary *member, victims []*member) bool {
	return slices.ContainsFunc(s.run, func(m *member) bool {
		return m != primary && m.class == staying && m.Engine != s.engine && !slices.Contains(victims, m)
	})
}

// successors are the members that the shard can be handed over to: they stay, follow
// the log, and are as they are to be.
func (s *shardDecider) successors(victims []*member) (out []*member) {
	for _, m := range s.run {
		if !m.leader && m.class == staying && m.outdated == "" && s.ready(m) && !slices.Contains(victims, m) {
			out = append(out, m)
		}
	}
	return out
}

func (s *shardDecider) stop(m *member, why string) {
	a := m.Assignment
	a.Goal = fleet.Stop
	s.assign(m.Host, a, false, why)
	s.pend("stopping node %s", m.Node)
	s.run = slices.DeleteFunc(s.run, func(o *member) bool { return o == m })
}

// update restarts members in place that are to be started with something else: those
// that do not serve first, then replicas, one at a time, each when all others follow
// the log; the primary hands over when it is the last one.
func (s *shardDecider) update(victims []*member) {
	var old []*member
	for _, m := range s.run {
		if m.outdated != "" && m.class == staying && !slices.Contains(victims, m) {
			old = append(old, m)
			needs := m.outdated
			if !m.alive() {
				needs += ", but is " + m.stateText()
				s.awaitStoppedAgent(m)
			}
			s.pend("node %s needs %s", m.Node, needs)
		}
	}
	if s.started || s.mend() {
		return
	}
	if len(old) == 0 {
		s.renew()
		return
	}
	slices.SortFunc(old, func(a, b *member) int {
		return cmp.Or(
			cmp.Compare(b2i(a.leader), b2i(b.leader)),
			cmp.Compare(b2i(a.serving()), b2i(b.serving())),
			cmp.Compare(b2i(s.ready(a)), b2i(s.ready(b))),
			cmp.Compare(a.number(), b.number()),
		)
	})
	m := old[0]
	switch {
	case !m.alive() || m.serving() && !m.current(): // it is being restarted already
	case s.waits && (m.leader || s.ready(m)):
	case m.leader:
		if s.othersReady(m, victims) {
			s.handover(m, s.successors(victims), m.outdated)
		}
	case !m.serving() || s.led() && (!s.ready(m) || s.othersReady(m, nil)):
		if s.mayRestart(m) {
			s.restart(m)
		}
	}
}

// led reports whether the primary is a member and serves.
func (s *shardDecider) led() bool {
	return slices.ContainsFunc(s.run, func(m *member) bool { return m.leader && s.ready(m) })
}

// othersReady reports whether all members but m, and those that go anyway, follow the
// log.
func (s *shardDecider) othersReady(m *member, except []*member) bool {
	return !slices.ContainsFunc(s.run, func(o *member) bool {
		return o != m && !slices.Contains(except, o) && !s.ready(o)
	})
}

func (s *shardDecider) restart(m *member) {
	c := &s.in.Cluster.Spec
	a := m.Assignment
	a.ClusterMode, a.RestartedAt = s.clusterMode, s.in.Cluster.Spec.RestartedAt
	issue := c.TLSEnabled && (a.TLS == nil || s.staleTLS(a, *m.host))
	a.Engine, a.Memory, a.Parameters = s.engine, s.memory, s.atStart(s.memory)
	if port := s.nodePort(); port != 0 {
		a.Port = port
	}
	if !c.TLSEnabled {
		a.TLS = nil
	}
	s.assign(m.Host, a, issue, m.outdated)
	s.started = true
}

// count takes note of how far the shard is.
func (s *shardDecider) count(victims []*member) {
	for _, m := range s.run {
		if slices.Contains(victims, m) {
			continue
		}
		switch {
		case m.class == staying && m.outdated == "" && s.ready(m):
			s.done++
		case m.class == staying && m.outdated == "":
			s.pend("node %s is %s", m.Node, m.stateText())
			if why := m.fails(); why != "" {
				s.stall("node %s: %s", m.Node, why)
			} else if st := m.Status; st != nil && st.Message != "" && (st.Locked || st.State != fleet.Running && !m.restarting()) {
				s.block("node %s: %s", m.Node, st.Message)
			} else if why := m.noBucket(); why != "" && !m.serving() {
				// The node runs and keeps retrying, so its agent has nothing to report.
				s.block("node %s cannot load its data, because %s", m.Node, why)
			}
		case m.why != "":
			s.pend("node %s will be replaced: %s", m.Node, m.why)
		}
	}
	if s.st.Leader == nil {
		s.pend("shard %d has no primary", s.i)
	}
}

// restarting reports whether the member has exited as planned, and its agent is about to start it again.
func (m *member) restarting() bool {
	st := m.Status
	return st != nil && st.State == fleet.BackingOff && st.PlannedRestart && !st.Locked
}

// manyRestarts is the number of restarts after which a starting node counts as being in a crash loop.
const manyRestarts = 5

// fails says why a member does not run, also while the next try is under way; "" when it does, or
// was only just started.
func (m *member) fails() string {
	st := m.Status
	switch {
	case st == nil || m.serving() || m.restarting():
		return ""
	case st.State == fleet.Failed || st.State == fleet.BackingOff:
		return st.Message
	case st.State == fleet.Starting && st.Restarts >= manyRestarts && !st.PlannedRestart:
		return "it exits every time it is started"
	}
	return ""
}

// stateText is what a member is doing, for people.
func (m *member) stateText() string {
	switch {
	case !m.alive():
		return "on host " + m.Host + ", which is unavailable"
	case m.Status == nil:
		return "not yet known to its agent"
	case m.Status.Generation < m.Generation:
		return "waiting for its agent to apply a change"
	case m.node != nil && m.node.Repair.Quarantine != "":
		return "quarantined, because " + m.node.Repair.Quarantine
	case m.node != nil && m.node.Indexing:
		return "building its search indexes"
	case m.restarting():
		return "restarting"
	case m.Status.State != fleet.Running:
		return string(m.Status.State)
	case m.node == nil:
		return "not registered yet"
	case m.node.Role == roleLoading:
		return roleLoading
	}
	return "catching up with the log"
}
