package server

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// restartSettles is how long a transition's record outlasts it, for a check that has surveyed the machine just before.
const restartSettles = 5 * time.Second

// announceRestart does nothing on a machine that already has a problem, which then stays reported.
func (s *supervisor) announceRestart(ctx context.Context) {
	if s.status.Load().Problem == "" {
		etcdstate.AnnounceTransition(ctx, s.etcd, s.self, roster.Restarting)
	}
}

// finishRestart withdraws any announcement once the machine is ready, so that its next failure shows at once.
func (s *supervisor) finishRestart(ctx context.Context) {
	for s.status.Load().Problem != "" {
		if backoff.Sleep(ctx, timing.FastTick) != nil {
			return
		}
	}
	if backoff.Sleep(ctx, restartSettles) == nil {
		etcdstate.WithdrawTransition(ctx, s.etcd, s.self)
	}
}
