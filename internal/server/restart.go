package server

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/server/peer"
	"github.com/redoubtdb/redoubt/internal/server/roster"
	"github.com/redoubtdb/redoubt/internal/server/timing"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

// restartSettles is how long a transition's record outlasts it, for a check that has surveyed the machine just before.
const restartSettles = 5 * time.Second

// announce tells the health check that a machine's absence is planned.
func announce(ctx context.Context, etcd *clientv3.Client, m roster.Machine, t roster.Transition) {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	_ = roster.BeginTransition(ctx, etcd, m, t, condition.ServerRestartTime) // otherwise the absence is reported
}

func withdraw(ctx context.Context, etcd clientv3.KV, m roster.Machine) {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	_ = roster.FinishTransition(ctx, etcd, m) // otherwise it expires
}

// announceRestart does nothing on a machine that already has a problem, which then stays reported.
func (s *supervisor) announceRestart(ctx context.Context) {
	if s.status.Load().Problem == "" {
		announce(ctx, s.etcd, s.self, roster.Restarting)
	}
}

// announceJoin does nothing for a repeated join, which would extend the time limit.
func (s *supervisor) announceJoin(ctx context.Context, m roster.Machine) {
	if _, listed := s.state().View.ByID(m.ID); !listed {
		announce(ctx, s.etcd, m, roster.Joining)
	}
}

// requestRestart announces the restart too, because a server that is being upgraded may be too old to do so.
func (in *Installation) requestRestart(ctx context.Context, m roster.Machine, status roster.Status) error {
	if status.Problem == "" {
		announce(ctx, in.etcd, m, roster.Restarting)
	}
	_, err := peer.Restart.Call(ctx, in.peers, m, peer.None{})
	if err != nil {
		withdraw(ctx, in.etcd, m)
	}
	return err
}

// finishRestart withdraws any announcement once the machine is ready, so that its next failure shows at once.
func (s *supervisor) finishRestart(ctx context.Context) {
	for s.status.Load().Problem != "" {
		if backoff.Sleep(ctx, timing.FastTick) != nil {
			return
		}
	}
	if backoff.Sleep(ctx, restartSettles) == nil {
		withdraw(ctx, s.etcd, s.self)
	}
}

// readTransitions returns none if etcd does not answer. As in readView, the first request may go to the very member
// that is stopping.
func readTransitions(ctx context.Context, etcd clientv3.KV) map[string]roster.Transition {
	for range 2 {
		attempt, cancel := context.WithTimeout(ctx, timing.EtcdTimeout/2)
		all, err := roster.Transitions(attempt, etcd)
		if cancel(); err == nil {
			return all
		}
	}
	return nil
}
