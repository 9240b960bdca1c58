package server

import "github.com/redoubtdb/redoubt/internal/server/rollout"

// assemble creates the parts that both the loops and the peer API use. Each gets only its dependencies. They read the
// supervisor's state and status through functions, and none takes its lock, except through catchUp.
func (s *supervisor) assemble() {
	s.upgrader = &rollout.Upgrader{
		Dir: s.dir, Engines: s.engines, Etcd: s.etcd, Local: s.local, Peers: s.peers,
		State: s.state, Status: s.status.Load, Log: s.log,
	}
}
