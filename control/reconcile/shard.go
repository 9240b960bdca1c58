package reconcile

import (
	"cmp"
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// shardDecider decides about the nodes of one shard.
type shardDecider struct {
	*decider
	i       int
	st      Shard
	wanted  int
	members []*member     // all
	run     []*member     // those that are to run
	started bool          // a planned step was taken: the next one waits
	waits   bool          // it is another shard's turn for planned steps
	memory  bytesize.Size // that its nodes are to have

	returning string // the node that has or needs a stand-in
}

// examine classifies the nodes of a shard. It decides nothing.
func (d *decider) examine(i int) *shardDecider {
	s := &shardDecider{decider: d, i: i, st: d.in.Shards[i], wanted: 1 + d.in.Cluster.Spec.NumReplicasPerShard}
	s.members = slices.DeleteFunc(d.members(i), (*member).stopped)
	for _, m := range s.members {
		if m.Goal == fleet.Run {
			s.run = append(s.run, m)
		}
	}
	s.memory = d.nodeMemory(s.run)
	s.classify()
	return s
}

func (s *shardDecider) decide() {
	if s.replacesUnfit() {
		// Other changes end with failovers that spread the primaries, which the limits on automatic moves do not count.
		spreading := s.status.SpreadingPrimaries
		defer func() { s.status.SpreadingPrimaries = spreading }()
	}

	done, pending := s.done, len(s.pending)
	s.updated[s.i] = s.led() && !slices.ContainsFunc(s.members, func(m *member) bool {
		return m.node != nil && m.Goal == fleet.Run && (m.outdated != "" || !m.current())
	})
	s.dethrone()
	s.add()
	var victims []*member
	if !s.awaitRepair() {
		victims = s.remove()
		s.update(victims)
		s.renewOverdue()
	}
	s.count(victims)
	s.steady[s.i] = s.done-done == s.wanted && len(s.pending) == pending
}

// forgetStopped drops the assignment of a node of which nothing is left.
func (d *decider) forgetStopped(m *member) bool {
	if !m.stopped() {
		return false
	}
	// Health reports this only for as long as the node is assigned.
	if why := m.Status.LastExit.DroppedReplies(); why != "" {
		d.events = append(d.events, Event{Warning: true, Reason: condition.RepliesDropped, Message: "node " + m.Node + " " + why})
	}
	d.fleet.Release(m.Host, m.Node)
	d.act(Unassign{Host: m.Host, Node: m.Node})
	if d.in.Cluster.Spec.KMSKeyARN != "" && d.in.Cluster.Deleting == nil && slices.Contains(d.shards, m.Shard) {
		d.removed = append(d.removed, m.Assigned)
	}
	return true
}

// forget drops the assignments of a shard's stopped nodes.
func (d *decider) forget(shard int) {
	for _, m := range d.members(shard) {
		if !d.forgetStopped(m) && m.Goal == fleet.Stop && m.alive() {
			d.pend("stopping node %s", m.Node)
		}
	}
}

func (s *shardDecider) ready(m *member) bool { return m.ready(s.st.Tail, s.in.Policy.Lag) }

func (s *shardDecider) countClass(c class) (n int) {
	for _, m := range s.run {
		if m.class == c {
			n++
		}
	}
	return n
}

// classify puts each member that is to run in its class.
func (s *shardDecider) classify() {
	for _, m := range s.run {
		m.outdated = s.outdatedBy(m, s.memory)
	}
	for _, m := range s.run {
		switch why := s.gone(m); {
		case why != "" && m.node == nil:
			m.class, m.why = lost, why
		case why != "":
			m.class, m.why = leaving, why
		case s.isBroken(m):
			m.class, m.why = broken, "it fails on host "+m.Host+": "+m.Status.Message
		default:
			if m.why = s.mustMove(m); m.why != "" {
				m.class = leaving
			}
		}
	}
	s.replaceUnfit()
	s.relieveSole()
	s.spread()
}

// gone says that a member's host is gone for so long that the member counts as gone
// with it; "" if not.
func (s *shardDecider) gone(m *member) string {
	if m.alive() {
		return ""
	}
	grace := s.in.Policy.HostGrace
	if m.node != nil { // the process lives
		grace = s.in.Policy.AgentGrace
	}
	if m.host == nil {
		return "host " + m.Host + " is gone"
	}
	if left := m.host.Since.Add(grace).Sub(s.in.Now); left > 0 {
		s.wake(left)
		return ""
	}
	return "host " + m.Host + " is gone"
}

// isBroken reports whether a member will not run where it is, and it is not for what
// every node of the shard is started with.
func (s *shardDecider) isBroken(m *member) bool {
	st := m.Status
	if st == nil || st.Generation < m.Generation || m.node != nil || m.outdated != "" || m.NotServing.IsZero() {
		return false
	}
	if st.State != fleet.Failed && st.State != fleet.BackingOff {
		return false
	}
	// Elsewhere it would fail as well if no other node runs as it is to be.
	others := slices.ContainsFunc(s.run, func(o *member) bool { return o != m && o.outdated == "" && s.ready(o) })
	if st.State == fleet.BackingOff && !others {
		return false
	}
	left := m.NotServing.Add(s.in.Policy.NodeGrace).Sub(s.in.Now)
	s.wake(left)
	return left <= 0
}

// mustMove says why a member has to go to another host; "" if it need not.
func (s *shardDecider) mustMove(m *member) string {
	c := &s.in.Cluster.Spec
	switch {
	case m.host == nil || !m.host.Alive:
		return ""
	case m.host.Draining:
		return "host " + m.Host + " is draining"
	case len(c.AvailabilityZones) > 0 && !slices.Contains(c.AvailabilityZones, m.az):
		return "az " + m.az + " is not one of the cluster's availability zones"
	case m.outdated == "":
		return ""
	}
	if why := s.fleet.Fits(m.Host, m.Node, s.request(nil)); why != "" {
		return m.outdated + ", which host " + m.Host + " has no capacity for (" + why + ")"
	}
	return ""
}

// sole is the member of a shard of one node that must not be restarted, since it is
// the one that serves: the primary, or whoever would become it.
func (s *shardDecider) sole() *member {
	if s.wanted > 1 || len(s.run) == 0 {
		return nil
	}
	score := func(m *member) int {
		switch {
		case m.leader:
			return 2
		case m.serving():
			return 1
		}
		return 0
	}
	m := slices.MaxFunc(s.run, func(a, b *member) int {
		return cmp.Or(cmp.Compare(score(a), score(b)), cmp.Compare(b.number(), a.number()))
	})
	if score(m) == 0 {
		return nil // it serves nobody
	}
	return m
}

// dethrone asks a node for the shard that leads it and is not to run any more: it
// became the primary before it was stopped.
func (s *shardDecider) dethrone() {
	for _, m := range s.members {
		if to := s.successors(nil); m.leader && m.Goal == fleet.Stop && len(to) > 0 {
			s.handover(m, to, "node "+m.Node+" is being stopped")
		}
	}
}

// handover asks for a hand-over to a member, unless one is under way.
func (s *shardDecider) handover(from *member, to []*member, why string) {
	if len(to) == 0 {
		s.pend("no replica is ready to take over shard %d from %s", s.i, from.Node)
		return
	}
	obstacle := s.unreachable(to[0])
	if to = slices.DeleteFunc(to, func(m *member) bool { return s.unreachable(m) != "" }); len(to) == 0 {
		s.block("%s", obstacle)
		return
	}
	epoch := leaderEpoch(s.st.Leader)
	s.pend("failing over shard %d from %s", s.i, from.Node)
	s.started = true
	tries := 0
	if a := s.st.Asked; a != nil && a.Epoch == epoch {
		if left := a.At.Add(s.in.Policy.HandoverRetry).Sub(s.in.Now); left > 0 {
			s.wake(left)
			return
		}
		tries = a.Tries
	}
	slices.SortFunc(to, func(a, b *member) int {
		return cmp.Or(byReliability(a, b), cmp.Compare(b.node.Applied, a.node.Applied), cmp.Compare(a.number(), b.number()))
	})
	s.wake(s.in.Policy.HandoverRetry)
	next := to[tries%len(to)]
	if next.node.Clock.Outvoted() {
		why += ", although " + next.node.ClockProblem()
	}
	s.act(Handover{Shard: s.i, From: from.Node, To: next.Node, Epoch: epoch, Why: why})
}

func leaderEpoch(l *etcdfence.Leader) int64 {
	if l == nil {
		return 0
	}
	return l.Epoch
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}

// inTurn decides about the nodes of these shards. Repairs happen in all of them at once, and planned steps in one: the
// first that is in the middle of a change, or else the first that can begin one.
func (d *decider) inTurn(shards []int) {
	turn := slices.IndexFunc(shards, func(n int) bool { return d.examine(n).changing() })
	for i, n := range shards {
		d.forget(n)
		s := d.examine(n) // with the room that earlier shards have left
		s.waits = turn >= 0 && turn != i
		if s.decide(); turn < 0 && (s.started || s.changing()) {
			turn = i
		}
	}
}

// changing reports whether a node of the shard is starting, stopping, taking over or being replaced.
func (s *shardDecider) changing() bool {
	return len(s.run) > s.wanted && s.countClass(leaving) > 0 || s.returning != "" && len(s.run) > 1 ||
		slices.ContainsFunc(s.members, func(m *member) bool { return m.Goal == fleet.Stop && m.alive() }) ||
		slices.ContainsFunc(s.run, func(m *member) bool { return m.alive() && m.class == staying && (!s.ready(m) || s.st.Leader == nil) })
}
