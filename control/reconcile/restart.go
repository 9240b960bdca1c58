package reconcile

func (d *decider) owesRestart(m *member) bool {
	asked := d.in.Cluster.Spec.RestartedAt
	return asked != "" && m.RestartedAt != asked
}

// awaitStoppedAgent explains the wait for an outdated node that has outlived its agent, once that is no mere restart.
// An earlier replacement would not help: nothing can stop the node, so it would keep its former settings and key.
func (s *shardDecider) awaitStoppedAgent(m *member) {
	if m.node == nil || m.host == nil {
		return
	}
	if left := m.host.Since.Add(s.in.Policy.HostGrace).Sub(s.in.Now); left > 0 {
		s.wake(left)
		return
	}
	s.block("node %s still runs, but cannot restart while the server or agent on %s is stopped: start it, or shut %[2]s down to have the node replaced", m.Node, m.Host)
}
